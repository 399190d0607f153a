/** The system clock, with a monotonic time that is comparable across the processes of this machine. */
import { type Clock, systemClock } from '@app/time';

const offsetMs = Number(process.hrtime.bigint()) / 1e6 - performance.now();

export const machineClock: Clock = { ...systemClock, monotonicMs: () => performance.now() + offsetMs };
