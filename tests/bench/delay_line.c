// delay_line DEVICE DEVICE MILLISECONDS [MBIT]: creates two TUN devices, and passes each IP packet
// from one to the other, late by half of that round trip, and at no more than that rate.
// It needs no netem in the kernel. The devices may be moved to other network namespaces, and vanish
// with the process.
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { kPacketsMax = 1024, kPacketBytesMax = 65536, kSecondNs = 1000000000 };

// One ring for each direction. While one is full, its device queues.
static struct Packet {
  int64_t dueNs;
  ssize_t size;
  char bytes[kPacketBytesMax];
} rings[2][kPacketsMax];

static int64_t nowNs(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (int64_t)now.tv_sec * kSecondNs + now.tv_nsec;
}

static int createDevice(const char* name) {
  struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
  snprintf(request.ifr_name, sizeof request.ifr_name, "%s", name);
  int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (fd < 0 || ioctl(fd, TUNSETIFF, &request) != 0) err(1, "cannot create %s", name);
  return fd;
}

int main(int argc, char** argv) {
  if (argc != 4 && argc != 5) errx(2, "usage: delay_line DEVICE DEVICE MILLISECONDS [MBIT]");
  struct pollfd ends[] = {{createDevice(argv[1]), POLLIN, 0}, {createDevice(argv[2]), POLLIN, 0}};
  int64_t oneWayNs = (int64_t)(atof(argv[3]) * 1e6 / 2);
  double byteNs = argc == 5 ? 8e3 / atof(argv[4]) : 0;
  uint64_t sent[] = {0, 0}, received[] = {0, 0};
  int64_t busyUntilNs[] = {0, 0};
  prctl(PR_SET_TIMERSLACK, 1);
  for (;;) {
    int64_t waitNs = kSecondNs;
    for (int i = 0; i < 2; ++i) {
      for (; sent[i] < received[i]; ++sent[i]) {
        struct Packet* packet = &rings[i][sent[i] % kPacketsMax];
        int64_t leftNs = packet->dueNs - nowNs();
        if (leftNs > 0) {
          if (leftNs < waitNs) waitNs = leftNs;
          break;
        }
        if (write(ends[1 - i].fd, packet->bytes, packet->size) < 0) warn("dropped a packet");
      }
      ends[i].events = received[i] - sent[i] < kPacketsMax ? POLLIN : 0;
    }
    struct timespec wait = {waitNs / kSecondNs, waitNs % kSecondNs};
    if (ppoll(ends, 2, &wait, NULL) <= 0) continue;
    for (int i = 0; i < 2; ++i) {
      if (ends[i].revents & POLLERR) errx(1, "%s was deleted", argv[1 + i]);
      if (!(ends[i].revents & POLLIN)) continue;
      struct Packet* packet = &rings[i][received[i] % kPacketsMax];
      packet->size = read(ends[i].fd, packet->bytes, sizeof packet->bytes);
      if (packet->size <= 0) continue;
      int64_t now = nowNs();
      if (busyUntilNs[i] < now) busyUntilNs[i] = now;
      busyUntilNs[i] += (int64_t)(byteNs * (double)packet->size);
      packet->dueNs = busyUntilNs[i] + oneWayNs;
      ++received[i];
    }
  }
}
