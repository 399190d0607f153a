/** Opens a text file, which may be gzipped, for repeated reading. */
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { addAbortSignal, pipeline, type Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
// This entry point also adds the large tables of encodings such as Shift JIS to the decoder.
import { normalizeEncoding } from '@exodus/bytes/encoding.js';
import { decodeChunks, EncodingError } from '@app/files';
import { quoted, SourceError } from './source-error.js';

export interface TextFile {
  readonly name: string;
  /** The size on disk. */
  readonly sizeBytes: number;
  readonly isGzipped: boolean;
  /** The first non-blank character, or '' for an empty file. */
  readonly firstCharacter: string;
  readonly modifiedMs: number;
  /**
   * Streams the text from the start, without a byte order mark.
   * @throws WrongEncoding
   */
  stream(): AsyncIterable<string>;
}

/** No other separator or dialect can make such a file readable. */
export class WrongEncoding extends SourceError {}

/** The magic numbers of other formats that users may try to import. */
const FOREIGN: readonly (readonly [start: string, help: string])[] = [
  ['504b0304', 'is a spreadsheet or a zip archive: save it as CSV, or unpack it'],
  ['d0cf11e0', 'is a spreadsheet: save it as CSV'],
  ['53514c69', 'is a database: export its table as CSV'],
  ['5047444d50', 'is an archive of pg_dump: restore it, and export its table as CSV'],
  ['5047434f5059', "is in PostgreSQL's binary format: export the table as CSV"],
  ['50415231', 'is a Parquet file: export it as CSV'],
  ['28b52ffd', 'is compressed: decompress it with zstd -d'],
  ['fd377a58', 'is compressed: decompress it with xz -d'],
  ['425a68', 'is compressed: decompress it with bzip2 -d'],
];
/** What can precede the first statement that only a dump has: comments, commands of psql, and statements on a line of their own. */
const SQL_PREAMBLE = String.raw`\s|--.*\r?\n|/\*(?:[^*]|\*(?!/))*\*/;?|\\[a-z].*\r?\n|(?:BEGIN|START|SET|USE|SELECT|CREATE|DROP|ALTER|LOCK|TRUNCATE|DELETE)\b[^;]*;(?=\s)`;
const SQL_DUMP = String.raw`-- .*(?:SQL|MariaDB).* dump|/\*M?!\d|PRAGMA \w+ ?[=;(]|(?:CREATE|DROP) TABLE |(?:INSERT|REPLACE) (?:\w+ ){0,2}INTO |COPY .* FROM stdin`;
const SQL = new RegExp(`^(?:${SQL_PREAMBLE})*?(?:${SQL_DUMP})`, 'i');
const SAMPLE_BYTES = 4_096;

/**
 * @param encoding a label from the WHATWG Encoding Standard, for a file without a byte order mark
 * @param signal aborts every stream of the file
 * @throws SourceError
 */
export async function openText(file: string, encoding?: string, signal?: AbortSignal): Promise<TextFile> {
  if (encoding !== undefined && (normalizeEncoding(encoding) ?? 'replacement') === 'replacement') {
    const expected = 'expected a name such as utf-8, utf-16le, windows-1252 or shift_jis';
    throw new SourceError(`--encoding ${quoted(encoding)} is unknown: ${expected}`);
  }
  const stats = await stat(file).catch((error: unknown) => {
    throw unreadable(file, error);
  });
  if (!stats.isFile())
    throw new SourceError(`${file} is not a file: it is read more than once, so it cannot be a pipe or a directory`);
  const start = (await firstChunk<Buffer>(createReadStream(file, { end: SAMPLE_BYTES - 1 }), file)) ?? Buffer.alloc(0);
  const foreign = FOREIGN.find(([bytes]) => start.toString('hex').startsWith(bytes));
  if (foreign !== undefined) throw new SourceError(`${file} ${foreign[1]}`);
  const isGzipped = start[0] === 0x1f && start[1] === 0x8b;
  const raw = (): Readable => {
    const source = createReadStream(file, { highWaterMark: 1 << 18 });
    // Errors surface on the last stream of a pipeline.
    const unpacked = isGzipped ? pipeline(source, createGunzip({ chunkSize: 1 << 18 }), () => {}) : source;
    return signal === undefined ? unpacked : addAbortSignal(signal, unpacked);
  };
  async function* stream(): AsyncGenerator<string> {
    try {
      yield* decodeChunks(raw(), { encoding });
    } catch (error) {
      if (!(error instanceof EncodingError)) throw error;
      const line = await damagedLine(decodeChunks(raw(), { encoding, isLossy: true })).catch(() => 1);
      const help = 'save the file as UTF-8, or import it with --encoding NAME, such as windows-1252 or utf-16le';
      throw new WrongEncoding(`${file}, line ${line} ${error.message}: ${help}`);
    }
  }
  const text = (await firstChunk(stream(), file)) ?? '';
  if (SQL.test(text.slice(0, SAMPLE_BYTES)))
    throw new SourceError(`${file} is an SQL dump: load it, and export its table as CSV`);
  return {
    name: file,
    sizeBytes: stats.size,
    isGzipped,
    firstCharacter: /\S/.exec(text)?.[0] ?? '',
    modifiedMs: stats.mtimeMs,
    stream,
  };
}

async function firstChunk<Chunk>(stream: AsyncIterable<Chunk>, file: string): Promise<Chunk | undefined> {
  try {
    for await (const chunk of stream) return chunk;
    return undefined;
  } catch (error) {
    throw unreadable(file, error);
  }
}

/** Returns the number of the first line with a replacement character. */
async function damagedLine(chunks: AsyncIterable<string>): Promise<number> {
  let [line, last] = [1, ''];
  for await (const chunk of chunks) {
    const [valid = ''] = chunk.split('\uFFFD', 1);
    // A CRLF may span two chunks.
    line += lineEndsIn(last + valid) - lineEndsIn(last);
    if (valid !== chunk) break;
    last = chunk.slice(-1);
  }
  return line;
}

/**
 * Yields the file's text. The last chunk is empty.
 * @throws SourceError
 */
export async function* chunksOf(
  file: Pick<TextFile, 'name' | 'stream'>,
): AsyncGenerator<{ readonly chunk: string; readonly isLast: boolean }> {
  try {
    for await (const chunk of file.stream()) yield { chunk, isLast: false };
  } catch (error) {
    throw unreadable(file.name, error);
  }
  yield { chunk: '', isLast: true };
}

export const lineEndsIn = (text: string): number => text.match(/\r\n|\n|\r/g)?.length ?? 0;

const unreadable = (file: string, error: unknown): Error => {
  if (error instanceof SourceError) return error;
  const { code, message } = error as NodeJS.ErrnoException;
  return new SourceError(
    code === 'Z_BUF_ERROR' ? `${file} is truncated: its gzip data is incomplete` : `${file} cannot be read: ${message}`,
  );
};
