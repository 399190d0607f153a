import { totalmem } from 'node:os';

/** Returns the memory of the machine, or the limit of this process's container or systemd unit if that is lower. */
export const usableMemoryBytes = (): number => Math.min(totalmem(), process.constrainedMemory() || Infinity);
