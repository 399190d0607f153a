/** Encodes DER, the format of certificates. Each element consists of a tag, a length and its content (ITU-T X.690). */

export const Tag = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  oid: 0x06,
  utf8String: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;

/** Returns a context-specific tag. A constructed element contains other elements. */
export const numbered = (number: number, isConstructed: boolean): number => 0x80 + number + (isConstructed ? 0x20 : 0);

export function element(tag: number, ...content: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(content);
  return Buffer.concat([Buffer.from([tag, ...lengthOf(body.length)]), body]);
}

function lengthOf(byteCount: number): number[] {
  if (byteCount < 0x80) return [byteCount];
  const digits: number[] = [];
  for (let rest = byteCount; rest > 0; rest = Math.floor(rest / 256)) digits.unshift(rest % 256);
  return [0x80 + digits.length, ...digits];
}

export const sequence = (...content: readonly Uint8Array[]): Buffer => element(Tag.sequence, ...content);

/** Encodes an object identifier such as `1.2.840.10045.2.1`. */
export function oid(dotted: string): Buffer {
  const [first = 0, second = 0, ...rest] = dotted.split('.').map(Number);
  const digitsOf = (arc: number): number[] => {
    const digits = [arc % 128];
    for (let left = Math.floor(arc / 128); left > 0; left = Math.floor(left / 128)) digits.unshift(128 + (left % 128));
    return digits;
  };
  return element(Tag.oid, Buffer.from([first * 40 + second, ...rest.flatMap(digitsOf)]));
}

/** @param unusedBitCount the number of padding bits at the end */
export const bitString = (bytes: Uint8Array, unusedBitCount = 0): Buffer =>
  element(Tag.bitString, Buffer.from([unusedBitCount]), bytes);

/** Encodes a time in whole seconds, as UTCTime before 2050 and as GeneralizedTime from then on (RFC 5280, 4.1.2.5). */
export function time(date: Date): Buffer {
  const digits = `${date.toISOString().slice(0, 19).replaceAll(/[-:T]/g, '')}Z`;
  const isShort = date.getUTCFullYear() < 2050;
  return element(isShort ? Tag.utcTime : Tag.generalizedTime, Buffer.from(isShort ? digits.slice(2) : digits, 'latin1'));
}
