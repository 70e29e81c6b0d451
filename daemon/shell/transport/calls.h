// Replaces system calls of libzmq 4.3.4 whose results would abort the process or use its last
// descriptor, and those that cost too much.
//
// libzmq has no option for any of this, and Debian 12 has no newer release. So the program defines
// these functions of the C library itself, as it may (jemalloc does the same for malloc), and the
// dynamic linker makes libzmq call them:
//
// - epoll_ctl, epoll_wait: libzmq stops reading a connection whose receiver is full. If it is then
//   told that the connection has broken, it gives the descriptor up. If it finds a PING among the
//   bytes that it had read before, it tries to answer, and aborts ("Assertion failed: !_io_error").
//   So it is not told before it reads again, and finds the end by reading.
// - accept4: libzmq accepts connections until no descriptor is left, and then storage cannot open
//   its next log file. So connections are closed at once while only a reserve is left.
// - send: a firewall that rejects IPv6 packets causes EACCES, which libzmq treats as a bug of its
//   own, and aborts. It is told that the connection has broken.
// - recv, send: libzmq asks for all of a large frame in one call, and expects the kernel's buffers
//   to be small. They have megabytes, and all other connections wait meanwhile. So a call moves one
//   piece, and the rest follows when the others have had their turns.
// - getpid: libzmq looks whether it runs in a forked process each time that it looks for messages.
//   The system is asked once for the answer.
// Errors:  none
#pragma once

#include <cstdint>

namespace dynamo {

/// Closes new connections of the listening socket `listener` at once if their descriptor is
/// `ceiling` or higher. The system assigns the lowest free descriptor, so that many are in use
/// then.
void set_accept_ceiling(int listener, int ceiling);
void forget_accept_ceiling(int listener);

/// Returns how many connections were closed for lack of descriptors since the process began.
[[nodiscard]] std::uint64_t refused_for_descriptors();

}  // namespace dynamo
