/**
 * Parses the replies of memcached's meta protocol (doc/protocol.txt in its source). A reply is a line of a two-letter status and
 * flags, such as `VA 5 f17 O3`, and `VA` is followed by that many bytes.
 */

/** Larger values are not stored. The limit leaves room for the key within memcached's default item size of 1 MiB. */
export const VALUE_MAX_BYTES = 1_000_000;
const LINE_MAX_BYTES = 256;
const [LF, CR, SPACE, ZERO] = [10, 13, 32, 48];
const NO_BYTES = Buffer.alloc(0);

/** `absent` means that the key is missing or has a different CAS number. `error` means that the server failed, e.g. when full. */
export type Status = 'value' | 'done' | 'absent' | 'error';

const codeOf = (letters: string): number => (letters.charCodeAt(0) << 8) | letters.charCodeAt(1);
const STATUSES = new Map<number, Status>([
  [codeOf('VA'), 'value'],
  [codeOf('HD'), 'done'],
  ...['EN', 'NF', 'NS', 'EX'].map((letters) => [codeOf(letters), 'absent'] as const),
]);

/** The lines with which memcached rejects this client. Before 1.6.10, `HD` was `OK`, and `ms` had another syntax. */
const CAUSES: readonly (readonly [RegExp, string])[] = [
  [/^ERROR Too many open connections/, 'the server is at its connection limit; raise --conn-limit'],
  [/^CLIENT_ERROR unauthenticated/, 'the server requires authentication, which is not supported; use TLS client certificates'],
  [/^(?:ERROR$|OK(?: |$)|CLIENT_ERROR )/, 'the server does not support the meta commands; use memcached 1.6.10 or later'],
];

export class Reply {
  /** The number that the command carried, or -1. An `error` never has one. */
  opaque = -1;
  /** The client flags that were stored with the value. */
  flags = 0;
  /** The item's CAS number, in decimal, if the command requested it. */
  cas = '';
  /** The remaining lifetime, if the command requested it. */
  ttlSeconds = 0;
  /** Whether the server chose this caller to fill or refresh the item. */
  hasWon = false;
  value: Buffer = NO_BYTES;

  constructor(readonly status: Status) {}
}

export class ProtocolError extends Error {}

export class ReplyParser {
  /** The start of an incomplete reply. It is parsed again once `#neededBytes` more have arrived. */
  #chunks: Buffer[] = [];
  #neededBytes = 0;

  constructor(private readonly emit: (reply: Reply) => void) {}

  /**
   * Emits each reply that the bytes complete. Values are views of `chunk`, which must not be reused.
   * @throws ProtocolError after which the parser must not be used
   */
  push(chunk: Buffer): void {
    if (this.#chunks.length === 0) return this.#parse(chunk);
    this.#chunks.push(chunk);
    this.#neededBytes -= chunk.length;
    if (this.#neededBytes <= 0) this.#parse(Buffer.concat(this.#chunks.splice(0)));
  }

  #parse(bytes: Buffer): void {
    for (let start = 0; start < bytes.length;) {
      let lineEnd = start;
      while (lineEnd < bytes.length && bytes[lineEnd] !== LF) lineEnd++;
      if (lineEnd - start > LINE_MAX_BYTES) throw new ProtocolError('a reply line is too long');
      if (lineEnd === bytes.length) return this.#keep(bytes.subarray(start), 1);
      const reply = replyOf(bytes, start, lineEnd - 1);
      let end = lineEnd + 1;
      if (reply.status === 'value') {
        const size = numberAt(bytes, start + 3);
        if (size < 0 || size > VALUE_MAX_BYTES) throw new ProtocolError('a value has an invalid size');
        end += size + 2;
        if (end > bytes.length) return this.#keep(bytes.subarray(start), end - bytes.length);
        if (bytes[end - 2] !== CR || bytes[end - 1] !== LF) throw new ProtocolError('a value does not match its declared size');
        reply.value = bytes.subarray(lineEnd + 1, end - 2);
      }
      start = end;
      this.emit(reply);
    }
  }

  #keep(rest: Buffer, neededBytes: number): void {
    this.#chunks.push(rest);
    this.#neededBytes = neededBytes;
  }
}

/** @param end the index of the line's CR */
function replyOf(bytes: Buffer, start: number, end: number): Reply {
  const isStatusLine = end >= start + 2 && bytes[end] === CR && (end === start + 2 || bytes[start + 2] === SPACE);
  const status = isStatusLine ? STATUSES.get((bytes[start]! << 8) | bytes[start + 1]!) : undefined;
  if (status === undefined) {
    const line = bytes.toString('latin1', start, end);
    if (line.startsWith('SERVER_ERROR')) return new Reply('error');
    // The line is not quoted, because it may be part of a user's value.
    throw new ProtocolError(CAUSES.find(([pattern]) => pattern.test(line))?.[1] ?? 'a reply is invalid');
  }
  const reply = new Reply(status);
  for (let at = start + 3; at < end;) {
    let next = at;
    while (next < end && bytes[next] !== SPACE) next++;
    const flag = String.fromCharCode(bytes[at]!);
    if (flag === 'O') reply.opaque = numberAt(bytes, at + 1);
    else if (flag === 'f') reply.flags = numberAt(bytes, at + 1);
    else if (flag === 't') reply.ttlSeconds = numberAt(bytes, at + 1);
    else if (flag === 'W') reply.hasWon = true;
    else if (flag === 'c') reply.cas = bytes.toString('latin1', at + 1, next);
    at = next + 1;
  }
  // The CAS number is sent back in a command.
  if (reply.cas !== '' && !/^\d{1,20}$/.test(reply.cas)) throw new ProtocolError('a CAS number is invalid');
  return reply;
}

/** Returns the decimal number that starts at `start`, or -1 if there is none. */
function numberAt(bytes: Buffer, start: number): number {
  let number = 0;
  let at = start;
  for (; bytes[at]! >= ZERO && bytes[at]! <= ZERO + 9; at++) number = 10 * number + bytes[at]! - ZERO;
  return at === start ? -1 : number;
}
