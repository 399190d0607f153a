"""A cable with a delay, for kernels that lack netem. It delays Ethernet frames, so both ends see real TCP.

Arguments: the names of two TAP devices to create, and the round-trip time in ms. Prints "up" once the devices exist.
"""
import contextlib
import errno
import fcntl
import os
import select
import struct
import sys
import time
from collections import deque

TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x0002, 0x1000


def create(name):
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", name.encode(), IFF_TAP | IFF_NO_PI))
    return device


left, right = create(sys.argv[1]), create(sys.argv[2])
other_end = {left: right, right: left}
delay_s = float(sys.argv[3]) / 2000
# On a busy machine, waiting for a core would add to the delay.
with contextlib.suppress(PermissionError):
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
print("up", flush=True)

in_flight = deque()
while True:
    wait_s = max(0, in_flight[0][0] - time.monotonic()) if in_flight else None
    for device in select.select([left, right], [], [], wait_s)[0]:
        try:
            in_flight.append((time.monotonic() + delay_s, other_end[device], os.read(device, 65536)))
        except OSError as error:
            sys.exit(0 if error.errno == errno.EBADFD else error)  # EBADFD means that the host was destroyed.
    while in_flight and in_flight[0][0] <= time.monotonic():
        _, device, frame = in_flight.popleft()
        with contextlib.suppress(OSError):  # The device is down.
            os.write(device, frame)
