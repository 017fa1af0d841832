// Package holder has what the programs in Go share. run.sh describes what they get and print.
package holder

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"
)

var (
	Addresses = strings.Split(os.Getenv("ADDRESSES"), ",")
	TTL       = Must(strconv.Atoi(os.Getenv("TTL")))
)

func Check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func Must[T any](value T, err error) T {
	Check(err)
	return value
}

func Say(event string) { fmt.Println(os.Getenv("NAME"), event) }

func TLS() *tls.Config {
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(Must(os.ReadFile("app/ca.crt")))
	own := Must(tls.LoadX509KeyPair("app/tls.crt", "app/tls.key"))
	return &tls.Config{RootCAs: authorities, Certificates: []tls.Certificate{own}}
}

// Hold ends the program if the context of the lock ends.
func Hold(lock context.Context, write func(key string) error) {
	Say("locked")
	for number := 1; lock.Err() == nil; time.Sleep(100 * time.Millisecond) {
		if _, err := os.Stat("release"); err == nil {
			Say("unlocking")
			return
		}
		key := fmt.Sprintf("data/%s/%d", os.Getenv("NAME"), number)
		if err := write(key); err != nil {
			log.Print(err)
			continue
		}
		Say("wrote " + key)
		number++
	}
	Say("lost")
	os.Exit(0)
}
