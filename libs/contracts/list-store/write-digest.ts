import { hash } from 'node:crypto';
import type { Item } from '@app/contracts';

/** Lets a watch notice a new write of an item without keeping its value. A digest of 96 bits will not collide by accident. */
export const writeDigestOf = ({ writtenAtMs, value }: Item): string =>
  Buffer.concat([Buffer.from(Float64Array.of(writtenAtMs).buffer), hash('sha256', value, 'buffer')], 20).toString('latin1');
