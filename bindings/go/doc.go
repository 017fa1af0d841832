// Package conclave is the client of a Conclave cluster: locks, elections, leases, keys,
// transactions, decisions and watches.
//
//	client, err := conclave.Connect(ctx, conclave.Config{})
//	...
//	lock, err := client.Lock(ctx, "backup")
//	...
//	work(lock.Context(), lock.Token()) // the context ends if the lock is lost
//	err = lock.Unlock()
//
// All methods are safe for use by several goroutines. A thread of the C library renews the leases,
// so neither busy goroutines nor the garbage collector can delay a renewal. A frozen program thus
// keeps its locks, unless you set [Config.Watchdog]. The package has no callbacks: losses arrive as
// the end of a context, and other notices on channels.
//
// # Contexts
//
// The context of a call ends its wait, though a cancellation may have to wait for the first 10 ms
// of the call. The call then returns [ErrCanceled], which also matches [context.Canceled] or
// [context.DeadlineExceeded]. A canceled call holds no lock, even if the cluster has granted it at
// that moment. A canceled write is not sent again. It may still happen, but not after a later write
// of the client has been acknowledged.
//
// # Errors
//
// Each error is an [*Error]. Test for its [Kind] with [errors.Is]. After [ErrUnavailable] nothing
// was changed. After [ErrUnknownOutcome] the change may have happened.
//
// # Names and values
//
// A name has 1 to 255 bytes. That of a key may have any bytes, and others are UTF-8 without a zero
// byte. In a cluster with several groups, the names of one call need the same part in braces, such
// as "{job7}/lock" and "{job7}/state". The package copies what you pass, and you own what it
// returns.
//
// # Building
//
// The package compiles the C library, for which it needs GCC 16 or clang 22, and OpenSSL's
// headers. With the build tag "libconclave" it links an installed libconclave instead, which must be
// of the same release or a later one. Without cgo or Linux, programs compile, and [Connect] returns
// an error.
//
// For credentials, the library loads the system's OpenSSL at run time, which a static program
// cannot do. The build tag "link_openssl" links OpenSSL instead, and needs pkg-config.
package conclave
