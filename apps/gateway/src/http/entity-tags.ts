/**
 * Entity tags. A tag is a hash of the uncompressed body, so it needs no state and is the same on every gateway and with either
 * engine. A row's version is unsuitable: it differs between engines, and misses changes to the catalog data in a response. Tags are
 * weak, because one tag covers all content encodings.
 *
 * Source: RFC 9110, 8.8.3 (ETag) and 13.1.2 (If-None-Match).
 */
import { hash } from 'node:crypto';

/** 132 bits of the hash. */
const HASH_LENGTH = 22;

export const entityTagOf = (body: string | Buffer): string => `W/"${hash('sha256', body, 'base64url').slice(0, HASH_LENGTH)}"`;

/**
 * Returns whether `If-None-Match` names the tag, by weak comparison. Malformed entries match nothing. Splitting at commas can cut
 * a foreign tag in two, but neither part is then enclosed in quotes, so neither can match.
 */
export function isTagListed(ifNoneMatch: string | undefined, tag: string): boolean {
  if (ifNoneMatch === undefined) return false;
  if (ifNoneMatch.trim() === '*') return true;
  return ifNoneMatch.split(',').some((entry) => [tag, tag.slice(2)].includes(entry.trim()));
}
