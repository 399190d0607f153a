/** Simulates distance on one machine. Unlike a link fault, the delay needs only the connecting end and keeps frames batched. */
import type { Clock } from '@app/time';
import type { ByteChannel, WireNetwork } from './byte-channel.js';

/** Returns a network whose outgoing connections deliver bytes `delayMs` late in each direction, in order. */
export function delayedNetwork(network: WireNetwork, delayMs: number, clock: Clock): WireNetwork {
  return {
    listen: (...args) => network.listen(...args),
    defer: (task) => network.defer(task),
    connect(address, events): ByteChannel {
      const steps: (() => void)[] = [];
      let delayedBytes = 0;
      // Each timer runs the oldest step, because real timers can fire out of order.
      const later = (step: () => void): void => {
        steps.push(step);
        clock.after(delayMs, () => steps.shift()!());
      };
      const channel = network.connect(address, {
        opened: () => events.opened(),
        received: (bytes) => later(() => events.received(bytes)),
        closed: (error) => later(() => events.closed(error)),
        reject: (reason) => events.reject?.(reason),
        outdated: () => events.outdated?.(),
      });
      return {
        get certificate() {
          return channel.certificate;
        },
        get hasBegunTls() {
          return channel.hasBegunTls === true;
        },
        get unsentBytes() {
          return channel.unsentBytes + delayedBytes;
        },
        send(bytes) {
          delayedBytes += bytes.length;
          later(() => {
            delayedBytes -= bytes.length;
            channel.send(bytes);
          });
        },
        end: () => later(() => channel.end()),
        destroy: () => channel.destroy(),
      };
    },
  };
}
