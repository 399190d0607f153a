/** The DNS wire format (RFC 1035, section 4), as far as queries and updates (RFC 2136) need it. */
import { isIPv4 } from 'node:net';

/** LUA is a private type of PowerDNS. */
export const TYPE = { A: 1, CNAME: 5, SOA: 6, TXT: 16, AAAA: 28, TSIG: 250, ANY: 255, LUA: 65_402 } as const;
export const CLASS = { IN: 1, NONE: 254, ANY: 255 } as const;
export const OPCODE = { QUERY: 0, UPDATE: 5 } as const;

const RCODES = 'NOERROR FORMERR SERVFAIL NXDOMAIN NOTIMP REFUSED YXDOMAIN YXRRSET NXRRSET NOTAUTH NOTZONE'.split(' ');
const HEADER_BYTES = 12;
const STRING_BYTES_MAX = 255;

export interface ParsedRecord {
  readonly type: number;
  readonly data: Buffer;
  /** Where the record begins in its message. */
  readonly offset: number;
}

export interface DnsResponse {
  /** Such as `NOERROR`. */
  readonly rcode: string;
  readonly isAuthoritative: boolean;
  readonly answers: readonly ParsedRecord[];
  readonly additionals: readonly ParsedRecord[];
}

export function uint(value: number, byteCount: number): Buffer {
  const bytes = Buffer.alloc(byteCount);
  bytes.writeUIntBE(value, 0, byteCount);
  return bytes;
}

/** Prefixes `data` with its length in two bytes. */
export const sized = (data: Buffer): Buffer => Buffer.concat([uint(data.length, 2), data]);

/** Encodes ASCII strings as in a TXT record. A string that is too long continues in the next. */
export const encodeStrings = (strings: readonly string[]): Buffer =>
  Buffer.concat(
    strings
      .flatMap((text) => text.match(new RegExp(`.{1,${STRING_BYTES_MAX}}`, 'g')) ?? [''])
      .flatMap((text) => [uint(text.length, 1), Buffer.from(text, 'latin1')]),
  );

export function decodeStrings(data: Buffer): string[] {
  const strings: string[] = [];
  for (let at = 0; at < data.length; at += 1 + data[at]!) strings.push(data.toString('latin1', at + 1, at + 1 + data[at]!));
  return strings;
}

/** @param name in lower case, without the final dot */
export const encodeName = (name: string): Buffer => encodeStrings([...name.split('.'), '']);

/** @param address IPv6 only in hexadecimal groups */
export function encodeAddress(address: string): Buffer {
  if (isIPv4(address)) return Buffer.from(address.split('.').map(Number));
  const [head = [], tail = []] = address.split('::').map((half) => half.split(':').filter(Boolean));
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill('0'), ...tail];
  return Buffer.concat(groups.map((group) => uint(Number.parseInt(group, 16), 2)));
}

export const encodeRecord = (name: string, type: number, klass: number, ttlS = 0, data: Buffer = Buffer.alloc(0)): Buffer =>
  Buffer.concat([encodeName(name), uint(type, 2), uint(klass, 2), uint(ttlS, 4), sized(data)]);

/** Encodes a query for `name`, or an update of the zone `name`. Recursion is never requested. */
export function encodeRequest(
  { id, opcode, name, type }: { readonly id: number; readonly opcode: number; readonly name: string; readonly type: number },
  prerequisites: readonly Buffer[] = [],
  updates: readonly Buffer[] = [],
): Buffer {
  const header = [id, opcode << 11, 1, prerequisites.length, updates.length, 0].map((field) => uint(field, 2));
  return Buffer.concat([...header, encodeName(name), uint(type, 2), uint(CLASS.IN, 2), ...prerequisites, ...updates]);
}

/**
 * Returns the offset after the name at `offset`. No caller needs a name's text, so pointers are not followed and cannot loop.
 * @throws RangeError if the name is truncated
 */
export function skipName(bytes: Buffer, offset: number): number {
  for (let at = offset; ; at += 1 + bytes[at]!) {
    const length = bytes.readUInt8(at);
    if (length === 0) return at + 1;
    if (length >= 0xc0) return at + 2;
  }
}

/** @throws RangeError if the message is truncated, or is not a response */
export function parseResponse(bytes: Buffer): DnsResponse {
  const flags = bytes.readUInt16BE(2);
  if ((flags & 0x8000) === 0) throw new RangeError('not a response');
  let at = HEADER_BYTES;
  for (let left = bytes.readUInt16BE(4); left > 0; left--) at = skipName(bytes, at) + 4;
  const section = (countOffset: number): ParsedRecord[] =>
    Array.from({ length: bytes.readUInt16BE(countOffset) }, () => {
      const offset = at;
      const fields = skipName(bytes, offset);
      at = fields + 10 + bytes.readUInt16BE(fields + 8);
      return { type: bytes.readUInt16BE(fields), data: bytes.subarray(fields + 10, at), offset };
    });
  const [answers, , additionals] = [section(6), section(8), section(10)];
  if (at > bytes.length) throw new RangeError('truncated');
  return { rcode: RCODES[flags & 0xf] ?? `RCODE${flags & 0xf}`, isAuthoritative: (flags & 0x400) !== 0, answers, additionals };
}
