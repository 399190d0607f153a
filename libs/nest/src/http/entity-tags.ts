/**
 * Entity tags. A tag is a hash of the uncompressed body, so it needs no state and is the same on every gateway and with either
 * engine. A row's version is unsuitable: it differs between engines, and misses changes to the catalog data in a response. Tags are
 * weak, because one tag covers all content encodings.
 *
 * Source: RFC 9110, 8.8.3 (ETag) and 13.1 (preconditions).
 */
import { hash } from 'node:crypto';
import { TriptychError } from '@app/contracts';

/** 132 bits of the hash. */
const HASH_LENGTH = 22;

export const entityTagOf = (body: string | Buffer): string => `W/"${hash('sha256', body, 'base64url').slice(0, HASH_LENGTH)}"`;

/** One of our tags. A proxy that compresses a response may append the encoding, as Apache does with `-gzip`. */
const OUR_TAG = new RegExp(`^(?:W/)?"([\\w-]{${HASH_LENGTH}})(?:-[\\w-]+"|"(?:-\\w+)?)$`);

/**
 * Returns whether `If-Match` or `If-None-Match` names the tag. The comparison is weak even for `If-Match`, because a tag identifies
 * the exact content. Malformed entries match nothing. Splitting at commas can cut a foreign tag in two, but neither part is then
 * enclosed in quotes, so neither can match.
 * @param tag undefined for content without a tag, which only `*` matches
 */
export function isTagListed(header: string | undefined, tag: string | undefined): boolean {
  if (header === undefined) return false;
  if (header.trim() === '*') return true;
  return header.split(',').some((entry) => `W/"${OUR_TAG.exec(entry.trim())?.[1]}"` === tag);
}

const TAG_AT = new RegExp(`^(?:W/)?"[\\w-]{${HASH_LENGTH}}-at-(\\w+)"$`);

/** Returns the position that the offline queue has appended to an item's tag. The content of an item does not show a move. */
export const positionIn = (header = ''): string | undefined => TAG_AT.exec(header)?.[1];

export const preconditionFailed = (header: 'If-Match' | 'If-None-Match'): TriptychError =>
  new TriptychError('PRECONDITION_FAILED', `the condition in ${header} is false`);
