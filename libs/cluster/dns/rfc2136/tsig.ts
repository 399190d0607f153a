/** Signs requests and verifies responses with a shared key (TSIG, RFC 8945). */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { CLASS, type DnsResponse, encodeName, encodeRecord, sized, skipName, TYPE, uint } from './dns-message.js';

export interface TsigKey {
  readonly algorithm: string;
  readonly name: string;
  readonly secret: Buffer;
}

export interface SignedRequest {
  readonly bytes: Buffer;
  readonly mac: Buffer;
}

/** The maximum accepted clock skew. */
const FUDGE_S = 300;
const NAME_LENGTH_MAX = 253;
const ADDITIONAL_COUNT_OFFSET = 10;
export const BADSIG = 16;
const ERRORS: Readonly<Record<number, string>> = {
  [BADSIG]: "BADSIG: the key's secret or algorithm differs from the server's",
  17: 'BADKEY: the server does not know the key, or does not allow it to do this',
  18: 'BADTIME: the clocks of this machine and the server differ by more than five minutes',
};

/** Reads `ALGORITHM:NAME:SECRET`, the form that `nsupdate -y` takes. Returns null for any other text. */
export function readTsigKey(text: string): TsigKey | null {
  const match = /^(hmac-sha(?:256|384|512)):((?:[\w-]{1,63}\.)*[\w-]{1,63})\.?:([a-z\d+/]{16,}={0,2})$/i.exec(text.trim());
  if (match === null || match[2]!.length > NAME_LENGTH_MAX) return null;
  return { algorithm: match[1]!.toLowerCase(), name: match[2]!.toLowerCase(), secret: Buffer.from(match[3]!, 'base64') };
}

/** @param message has no additional records */
export function signRequest(message: Buffer, key: TsigKey, nowMs: number): SignedRequest {
  const time = Buffer.concat([uint(Math.floor(nowMs / 1_000), 6), uint(FUDGE_S, 2)]);
  const noError = Buffer.alloc(4);
  const mac = macOf(key, message, time, noError);
  const data = Buffer.concat([encodeName(key.algorithm), time, sized(mac), message.subarray(0, 2), noError]);
  return { bytes: Buffer.concat([withAdditionals(message, 1), encodeRecord(key.name, TYPE.TSIG, CLASS.ANY, 0, data)]), mac };
}

export interface SignatureProblem {
  readonly message: string;
  /** The TSIG error code, if the server reported one. */
  readonly code?: number;
}

/**
 * Returns why a response to `request` is invalid, or null. The signature covers the request's MAC, so an old response cannot
 * be replayed.
 * @throws RangeError if the signature record is truncated
 */
export function signatureProblem(
  bytes: Buffer,
  { additionals }: DnsResponse,
  request: SignedRequest,
  key: TsigKey,
): SignatureProblem | null {
  const record = additionals.at(-1);
  if (record?.type !== TYPE.TSIG) return { message: 'the response is not signed' };
  const { data, offset } = record;
  const timeAt = skipName(data, 0);
  const macEnd = timeAt + 10 + data.readUInt16BE(timeAt + 8);
  const error = data.readUInt16BE(macEnd + 2);
  if (error !== 0) return { code: error, message: ERRORS[error] ?? `TSIG error ${error}` };
  const signed = Buffer.concat([sized(request.mac), withAdditionals(bytes.subarray(0, offset), additionals.length - 1)]);
  const expected = macOf(key, signed, data.subarray(timeAt, timeAt + 8), data.subarray(macEnd + 2));
  const mac = data.subarray(timeAt + 10, macEnd);
  return mac.length === expected.length && timingSafeEqual(mac, expected)
    ? null
    : { message: 'the response has a wrong signature' };
}

const macOf = ({ algorithm, name, secret }: TsigKey, message: Buffer, time: Buffer, error: Buffer): Buffer =>
  createHmac(algorithm.slice('hmac-'.length), secret)
    .update(Buffer.concat([message, encodeName(name), uint(CLASS.ANY, 2), uint(0, 4), encodeName(algorithm), time, error]))
    .digest();

function withAdditionals(message: Buffer, count: number): Buffer {
  const copy = Buffer.from(message);
  copy.writeUInt16BE(count, ADDITIONAL_COUNT_OFFSET);
  return copy;
}
