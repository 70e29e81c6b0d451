#include "libdynamo/os/entropy.h"

#include <sys/random.h>

#include <random>

namespace dynamo {

std::uint64_t entropy_bits() {
    std::uint64_t bits = 0;
    if (::getrandom(&bits, sizeof bits, 0) == sizeof bits) return bits;
    // A sandbox may forbid that call.
    std::random_device device;
    return std::uint64_t{device()} << 32 | device();
}

}  // namespace dynamo
