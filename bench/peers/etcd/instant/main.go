// instant answers every unary gRPC call at once with an empty message. It shows the most that a client can
// reach, so it works with bare HTTP/2 frames, and does not even decode the requests.
//
//	instant HOST:PORT
package main

import (
	"bufio"
	"io"
	"log"
	"net"
	"os"

	"golang.org/x/net/http2"
)

// Headers in HPACK: the status 200 from the static table, and literals.
var (
	headers      = []byte("\x88\x0f\x10\x10application/grpc")
	trailers     = []byte("\x00\x0bgrpc-status\x010")
	emptyMessage = make([]byte, 5)
)

const windowStep = 1 << 24

func main() {
	listener, err := net.Listen("tcp", os.Args[1])
	for err == nil {
		var connection net.Conn
		if connection, err = listener.Accept(); err == nil {
			go serve(connection)
		}
	}
	log.Fatal(err)
}

// serve ignores errors of writes, because the next read fails too.
func serve(connection net.Conn) {
	defer connection.Close()
	input, output := bufio.NewReaderSize(connection, 1<<16), bufio.NewWriter(connection)
	io.CopyN(io.Discard, input, int64(len(http2.ClientPreface)))
	framer := http2.NewFramer(output, input)
	framer.SetReuseFrames()
	framer.WriteSettings()
	framer.WriteWindowUpdate(0, windowStep)
	for received := uint32(0); ; {
		if input.Buffered() == 0 {
			output.Flush()
		}
		frame, err := framer.ReadFrame()
		if err != nil {
			return
		}
		answer(framer, frame)
		if frame.Header().Type == http2.FrameData {
			received += frame.Header().Length
		}
		if received >= windowStep/2 {
			framer.WriteWindowUpdate(0, received)
			received = 0
		}
	}
}

func answer(framer *http2.Framer, frame http2.Frame) {
	switch f := frame.(type) {
	case *http2.SettingsFrame:
		if !f.IsAck() {
			framer.WriteSettingsAck()
		}
	case *http2.PingFrame:
		framer.WritePing(true, f.Data)
	case *http2.DataFrame:
		if f.StreamEnded() {
			framer.WriteHeaders(http2.HeadersFrameParam{StreamID: f.StreamID, BlockFragment: headers, EndHeaders: true})
			framer.WriteData(f.StreamID, false, emptyMessage)
			framer.WriteHeaders(http2.HeadersFrameParam{StreamID: f.StreamID, BlockFragment: trailers, EndHeaders: true,
				EndStream: true})
		}
	}
}
