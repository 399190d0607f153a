/** A tag names a region in a token. It is a hash of the cluster id, so its definition is part of the token format. */
import { sipHash64 } from '../codec/sip-hash.js';

/** Not secret. */
const KEY = Buffer.from('triptych/regions', 'latin1');

/** Returns an unsigned 32-bit integer. */
export const regionTagOf = (clusterId: string): number => Number(sipHash64(KEY, Buffer.from(clusterId)) & 0xffff_ffffn);
