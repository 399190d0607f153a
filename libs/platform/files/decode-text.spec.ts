import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { decodeChunks, decodeText } from './decode-text.js';

const TEXT = 'Küche 乱 😀\r\n';
const NULS = 'has NUL bytes, like UTF-16 without a byte order mark, or UTF-32';
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

async function inChunks(bytes: Buffer, at: number): Promise<string> {
  let text = '';
  for await (const part of decodeChunks(Readable.from([bytes.subarray(0, at), bytes.subarray(at)]), {})) text += part;
  return text;
}

it.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${TEXT}`)],
  ['UTF-16LE with a byte order mark', utf16(`\ufeff${TEXT}`)],
  ['UTF-16BE with a byte order mark', utf16(`\ufeff${TEXT}`).swap16()],
])('reads %s, wherever a chunk ends', async (_, bytes) => {
  expect(decodeText(bytes, 'FILE')).toBe(TEXT);
  for (let at = 3; at < bytes.length; at++) expect(await inChunks(bytes, at)).toBe(TEXT);
});

it.each([
  ['a code page', Buffer.from('Küche', 'latin1'), 'is not valid UTF-8'],
  ['half a character at the end', Buffer.from('ann 乱').subarray(0, -1), 'is not valid UTF-8'],
  ['truncated UTF-16', utf16('\ufeffann').subarray(0, -1), 'is not valid UTF-16LE'],
  ['UTF-16LE without a mark', utf16('ann'), NULS],
  ['UTF-16BE without a mark', utf16('ann').swap16(), NULS],
  ['UTF-32', utf16('\ufeff\0a\0n\0n\0'), NULS],
])('rejects %s, and names the cause', async (_, bytes, cause) => {
  expect(() => decodeText(bytes, 'FILE')).toThrow(`FILE ${cause}: save it as UTF-8`);
  await expect(inChunks(bytes, 4)).rejects.toThrow(cause);
});
