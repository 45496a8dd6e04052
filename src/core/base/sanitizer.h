/* SPDX-License-Identifier: Apache-2.0 */
/*
 * AddressSanitizer knows only where an allocation begins and ends. Code that divides one, or uses
 * only a part of it, says here which bytes are off limits. Other builds compile this to nothing.
 */
#pragma once

#include <stddef.h>

#if defined(__SANITIZE_ADDRESS__)
#    define HAS_ADDRESS_SANITIZER
#elif defined(__has_feature)
#    if __has_feature(address_sanitizer)
#        define HAS_ADDRESS_SANITIZER
#    endif
#endif

#ifdef HAS_ADDRESS_SANITIZER
#    include <sanitizer/asan_interface.h>
#else
#    define ASAN_POISON_MEMORY_REGION(bytes, len) ((void)(bytes), (void)(len))
#    define ASAN_UNPOISON_MEMORY_REGION(bytes, len) ((void)(bytes), (void)(len))
#endif

/* Any later access to these bytes is reported. Memory from the heap may be freed in this state. */
static inline void sanitizer_forbid(const void *bytes, size_t len)
{
    ASAN_POISON_MEMORY_REGION(bytes, len);
}

static inline void sanitizer_allow(const void *bytes, size_t len)
{
    ASAN_UNPOISON_MEMORY_REGION(bytes, len);
}
