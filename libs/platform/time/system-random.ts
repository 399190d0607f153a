import { randomBytes } from 'node:crypto';
import type { Random } from './random.js';

/** The source of randomness in production, with fractions in [0, 1) from `Math.random` and bytes from `node:crypto`. */
export const systemRandom: Random = { fraction: () => Math.random(), bytes: (count) => randomBytes(count) };
