/**
 * Opens a text file for repeated reading. The file may be gzipped, and encoded in UTF-8, UTF-16 or a legacy code page.
 *
 * Unless the file is UTF-16 or has a declared encoding, its bytes are passed through unchanged. Separators and ids are ASCII, and
 * `textOf` checks that the few other values are UTF-8. A file in another code page is therefore rejected only if an imported
 * value is not valid UTF-8.
 */
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { addAbortSignal, pipeline, type Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { quoted, SourceError } from './source-error.js';

export interface TextFile {
  readonly name: string;
  /** The size on disk. */
  readonly sizeBytes: number;
  readonly isGzipped: boolean;
  /** The first non-blank character, or '' for an empty file. */
  readonly firstCharacter: string;
  readonly modifiedMs: number;
  /** Streams the content from the start, without a byte order mark. It is UTF-8, or an unknown ASCII-compatible code page. */
  stream(): AsyncIterable<Buffer>;
}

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
 * @param encoding a label from the WHATWG Encoding Standard
 * @param signal aborts every stream of the file
 * @throws SourceError
 */
export async function openText(file: string, encoding?: string, signal?: AbortSignal): Promise<TextFile> {
  const stats = await stat(file).catch((error: unknown) => {
    throw unreadable(file, error);
  });
  if (!stats.isFile())
    throw new SourceError(`${file} is not a file: it is read more than once, so it cannot be a pipe or a directory`);
  const start = await firstChunk(createReadStream(file, { end: SAMPLE_BYTES - 1 }), file);
  const foreign = FOREIGN.find(([bytes]) => start.toString('hex').startsWith(bytes));
  if (foreign !== undefined) throw new SourceError(`${file} ${foreign[1]}`);
  const isGzipped = start[0] === 0x1f && start[1] === 0x8b;
  const raw = (): Readable => {
    const source = createReadStream(file, { highWaterMark: 1 << 18 });
    // Errors surface on the last stream of a pipeline.
    const unpacked = isGzipped ? pipeline(source, createGunzip({ chunkSize: 1 << 18 }), () => {}) : source;
    return signal === undefined ? unpacked : addAbortSignal(signal, unpacked);
  };
  const sample = isGzipped ? await firstChunk(raw(), file) : start;
  const { name, markBytes } = encodingOf(file, sample, encoding);
  const stream = (): AsyncIterable<Buffer> => decoded(raw(), name, markBytes, file);
  const text = (await firstChunk(stream(), file)).toString('latin1');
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

async function firstChunk(stream: AsyncIterable<Buffer>, file: string): Promise<Buffer> {
  try {
    for await (const chunk of stream) return chunk;
    return Buffer.alloc(0);
  } catch (error) {
    throw unreadable(file, error);
  }
}

/**
 * Yields the file's bytes as Latin-1 strings. The last chunk is empty.
 * @throws SourceError
 */
export async function* chunksOf(
  file: Pick<TextFile, 'name' | 'stream'>,
): AsyncGenerator<{ readonly chunk: string; readonly isLast: boolean }> {
  try {
    for await (const bytes of file.stream()) yield { chunk: bytes.toString('latin1'), isLast: false };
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

const MARKS: readonly (readonly [bytes: string, encoding: string])[] = [
  ['efbbbf', 'utf-8'],
  ['fffe', 'utf-16le'],
  ['feff', 'utf-16be'],
];

/** `name` is null if the file is UTF-8, or is assumed to be. */
function encodingOf(file: string, sample: Buffer, asked: string | undefined): { name: string | null; markBytes: number } {
  const label = asked === undefined ? undefined : labelOf(asked);
  const [mark = '', marked] = MARKS.find(([bytes]) => sample.toString('hex', 0, 3).startsWith(bytes)) ?? [];
  // Ignore the "le" or "be" suffix, because the byte order mark always determines the byte order of UTF-16.
  if (marked !== undefined && label !== undefined && label.slice(0, 6) !== marked.slice(0, 6)) {
    throw new SourceError(`${file} is marked as ${marked}, not as ${label}: remove --encoding`);
  }
  const known = marked ?? label;
  if (known !== undefined) return { name: known === 'utf-8' ? null : known, markBytes: mark.length / 2 };
  // The text is mostly ASCII, so in UTF-16 every other byte is 0.
  const zeros = (first: number): number => sample.filter((byte, at) => byte === 0 && at % 2 === first).length;
  if (zeros(1) > sample.length / 4) return { name: 'utf-16le', markBytes: 0 };
  if (zeros(0) > sample.length / 4) return { name: 'utf-16be', markBytes: 0 };
  return { name: null, markBytes: 0 };
}

function labelOf(name: string): string {
  try {
    return new TextDecoder(name).encoding;
  } catch {
    const expected = 'expected a name such as utf-8, utf-16le, windows-1252 or shift_jis';
    throw new SourceError(`--encoding ${quoted(name)} is unknown: ${expected}`);
  }
}

/** Removes the byte order mark, and converts from the encoding `name`, if there is one, to UTF-8. */
async function* decoded(chunks: AsyncIterable<Buffer>, name: string | null, markBytes: number, file: string) {
  const decoder = name === null ? null : new TextDecoder(name, { fatal: true, ignoreBOM: true });
  try {
    for await (const chunk of chunks) {
      const rest = chunk.subarray(markBytes);
      markBytes -= chunk.length - rest.length;
      yield decoder === null ? rest : Buffer.from(decoder.decode(rest, { stream: true }));
    }
    if (decoder !== null) yield Buffer.from(decoder.decode());
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_ENCODING_INVALID_ENCODED_DATA') throw error;
    throw new SourceError(`${file} has bytes that are not ${name}: specify its encoding with --encoding`);
  }
}

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const windows1252 = new TextDecoder('windows-1252');

/**
 * Decodes UTF-8 bytes that are given as a Latin-1 string.
 * @throws SourceError if they are not valid UTF-8
 */
export function textOf(bytes: string): string {
  if (!/[^\0-\x7f]/.test(bytes)) return bytes;
  try {
    return utf8.decode(Buffer.from(bytes, 'latin1'));
  } catch {
    const guess = windows1252.decode(Buffer.from(bytes, 'latin1'));
    throw new SourceError(
      `${quoted(guess)} is not UTF-8: if it looks correct here, add --encoding windows-1252; otherwise specify the file's encoding with --encoding`,
    );
  }
}

/** Decodes a column name, falling back to windows-1252. A wrong guess only means that the column is not recognized. */
export function nameOf(bytes: string): string {
  try {
    return textOf(bytes);
  } catch {
    return windows1252.decode(Buffer.from(bytes, 'latin1'));
  }
}
