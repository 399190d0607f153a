import { createDecipheriv, hkdfSync } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { errorWith } from '../../../contracts/src/testing/error-with.js';
import { ArchiveCipher } from './archive-cipher.js';

const MIB = 1024 * 1024;
const key = Buffer.alloc(32, 7);
const cipher = new ArchiveCipher(key, 'id');
const content = (bytes: number): Buffer =>
  Buffer.from(Uint32Array.from({ length: Math.ceil(bytes / 4) }, (_, i) => Math.imul(i, 2_654_435_761)).buffer).subarray(
    0,
    bytes,
  );

/** A reference implementation of the published format, which decrypts the file sequentially. */
function plainly(name: string, bytes: Buffer): Buffer {
  const fileKey = Buffer.from(hkdfSync('sha256', key, bytes.subarray(1, 33), name, 32));
  const parts: Buffer[] = [];
  for (let start = 0, index = 0; start < bytes.length; start += MIB, index++) {
    const end = Math.min(start + MIB, bytes.length);
    const nonce = Buffer.concat([bytes.subarray(33, 40), Buffer.of(0, 0, 0, index, end === bytes.length ? 1 : 0)]);
    const decipher = createDecipheriv('aes-256-gcm', fileKey, nonce).setAuthTag(bytes.subarray(end - 16, end));
    parts.push(decipher.update(bytes.subarray(start === 0 ? 40 : start, end - 16)), decipher.final());
  }
  return Buffer.concat(parts);
}

describe('an encrypted file', () => {
  const sizes = [0, 1, MIB - 57, MIB - 56, MIB - 55, 2 * MIB - 72, 2 * MIB - 71, 3 * MIB];

  it.each(sizes)('of %i bytes has the published format, and can be read whole or in parts', (size) => {
    const plain = content(size);
    const bytes = Buffer.concat([...cipher.encrypt('a/log', [plain.subarray(0, 1000), plain.subarray(1000)])]);
    expect([bytes[0], bytes.length]).toEqual([40, cipher.storedBytes(size)]);
    expect(plainly('a/log', bytes).equals(plain)).toBe(true);
    const file = cipher.open('a/log', bytes.length, (offset, length) => bytes.subarray(offset, offset + length));
    expect(file.sizeBytes).toBe(size);
    expect(plain.equals(file.read(0, size + 1))).toBe(true);
    for (const [offset, length] of [
      [0, 10],
      [MIB - 60, 10],
      [size - 5, 10],
      [size, 10],
      [100, MIB],
    ] as const) {
      if (offset >= 0) expect(plain.subarray(offset, offset + length).equals(file.read(offset, length))).toBe(true);
    }
  });

  it('cannot be read if it was changed, cut off, renamed, or encrypted with another key', () => {
    const bytes = cipher.encryptWhole('a/log', content(2 * MIB));
    const refused = (name: string, read: Uint8Array, by = cipher): void =>
      expect(() => by.decryptWhole(name, read)).toThrow(
        errorWith('STORE_RECORD_CORRUPT', 'undecryptable', `${name} cannot be decrypted`),
      );
    for (const at of [0, 5, 35, 100, MIB, bytes.length - 1]) {
      const changed = Buffer.from(bytes);
      changed[at]! ^= 1;
      refused('a/log', changed);
    }
    for (const size of [0, 39, 50, MIB, bytes.length - 1]) refused('a/log', bytes.subarray(0, size));
    refused('b/log', bytes);
    refused('a/log', bytes, new ArchiveCipher(Buffer.alloc(32, 8), 'other'));
    refused('empty', cipher.encryptWhole('other', Buffer.alloc(0)));
  });
});
