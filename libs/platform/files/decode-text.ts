/**
 * Turns the bytes of a user's file into text. A byte order mark names the encoding, as it does in the UTF-16 that Windows
 * PowerShell writes. Any other file is UTF-8, unless the caller names another encoding. Nothing is guessed.
 */
import { getBOMEncoding, TextDecoder } from '@exodus/bytes/encoding-lite.js';

/** The bytes are not text in the encoding in which they were read. */
export class EncodingError extends Error {}

interface Decoding {
  /** A label from the WHATWG Encoding Standard, for a file without a byte order mark. Default: UTF-8. */
  readonly encoding?: string | undefined;
  /** Whether invalid bytes become U+FFFD instead of an error, so that different ids can become equal. */
  readonly isLossy?: boolean;
}

/**
 * @param what how the error message refers to the file
 * @throws EncodingError
 */
export function decodeText(bytes: Uint8Array, what: string): string {
  try {
    return decoderFor(bytes, {})(bytes);
  } catch (cause) {
    throw new EncodingError(`${what} ${(cause as Error).message}: save it as UTF-8`, { cause });
  }
}

/** @throws EncodingError whose message continues a sentence about the file */
export async function* decodeChunks(chunks: AsyncIterable<Uint8Array>, decoding: Decoding): AsyncGenerator<string> {
  let decode: ReturnType<typeof decoderFor> | undefined;
  for await (const chunk of chunks) yield (decode ??= decoderFor(chunk, decoding))(chunk, true);
  if (decode !== undefined) yield decode();
}

function decoderFor(start: Uint8Array, { encoding, isLossy }: Decoding): (bytes?: Uint8Array, stream?: boolean) => string {
  const decoder = new TextDecoder(getBOMEncoding(start) ?? encoding, { fatal: !isLossy });
  let isFirst = true;
  return (bytes, stream) => {
    let text: string;
    try {
      text = decoder.decode(bytes, { stream });
    } catch (cause) {
      throw new EncodingError(`is not valid ${decoder.encoding.toUpperCase()}`, { cause });
    }
    // ASCII text in a wider encoding is also valid in a narrower one, so the decoder does not reject it.
    if (isFirst && text.slice(0, 2).includes('\0'))
      throw new EncodingError('has NUL bytes, like UTF-16 without a byte order mark, or UTF-32');
    isFirst = false;
    return text;
  };
}
