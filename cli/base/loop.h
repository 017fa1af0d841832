// Waits for the cluster, signals and time at once.
//
// Signals that would end the program are blocked and read from a descriptor. So the program can
// release its lock and stop its command before it ends. Don't combine this with blocking calls of
// libconclave: they would not notice a signal.
#ifndef CONCLAVE_CLI_LOOP_H
#define CONCLAVE_CLI_LOOP_H

#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <sys/signalfd.h>

#include "alarm.h"
#include "context.h"

struct loop {
    conclave_t *handle;  // not owned
    int signals;         // signalfd
    struct pollfd other; // loop_wait() also returns for this, and sets its revents. fd -1: none
    struct alarm alarm;  // ends the wait on time, also after a suspend
    sigset_t before;     // the signal mask that a command gets
    bool typed;          // the last signal came from the terminal, so the whole job has got it
    // Maps a received signal to the number that the loop returns. NULL: the signal's number.
    int (*read_signal)(const struct signalfd_siginfo *info);
};

uint64_t loop_now_ms(void); // the clock of libconclave
// How long to wait with a kernel timer, whose clock may be slewed, to wake up by until_ms.
uint64_t loop_safe_wait_ms(uint64_t until_ms);
// From now on, SIGINT, SIGTERM, SIGHUP, SIGQUIT and SIGCHLD are read from the descriptor. False: an
// error was printed.
bool loop_begin(struct loop *loop, conclave_t *handle);
// The same for another set of signals.
bool loop_begin_with(struct loop *loop, conclave_t *handle, const sigset_t *set);
// Makes a set from a list that ends with 0. Signals that our caller ignores (nohup, SIGINT of a
// background job) are left out, so that they stay ignored.
sigset_t loop_signals(const int *numbers);
// Waits until until_ms at most (UINT64_MAX: no limit), and processes what arrives. Returns the
// number of the signal, or 0. Can return early.
int loop_wait(struct loop *loop, uint64_t until_ms);

// A write to a full pipe, or to a terminal after Ctrl-S, would block, and no lease would be renewed.
// This function tells whether the descriptor takes a few lines now.
bool loop_can_write(int fd);
// Runs the loop until `fd` is writable, *over is true, or a signal comes. Returns the signal, or 0.
int loop_await_output(struct loop *loop, int fd, const bool *over);

// Waits only for a signal, without contact to the cluster. Returns its number.
int loop_signal(struct loop *loop);

// The result of an operation, for programs that wait for it in a loop.
struct outcome {
    bool told;                     // the result has arrived
    struct conclave_result result; // its pointers are no longer valid
    struct conclave_claim first_claim;
    struct failure failure;
};
void outcome_told(void *context, const struct conclave_result *result); // a conclave_done_fn
// Waits for the operation. `started` is what its _start function returned. Returns the status;
// CONCLAVE_CLOSED if `signal` is given and a signal other than SIGCHLD came first, and
// CONCLAVE_UNKNOWN at until_ms. In these two cases the operation is still open, so the outcome must
// outlive it. If `signal` is not NULL, it is set to a signal that came, even together with the
// result: always check it.
enum conclave_status outcome_wait(struct outcome *outcome, struct loop *loop,
                                  enum conclave_status started, uint64_t until_ms, int *signal);

#endif
