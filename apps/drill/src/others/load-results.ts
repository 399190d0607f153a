/**
 * Reads the results of k6 (`--out json=FILE` or `csv=FILE`) and JMeter (CSV), optionally gzipped. Files are streamed and only
 * requests made during the run are kept, so a file may be larger than memory.
 */
import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { parse } from 'csv-parse';
import { decodeChunks } from '@app/files';
import { CommandError } from '@app/terminal';

/** A request made by another load tool. Times are in ms since the Unix epoch. */
export interface OtherRequest {
  readonly startMs: number;
  readonly endMs: number;
  readonly ok: boolean;
}

const EXPECTED = 'expected k6 output (--out json=FILE or --out csv=FILE), or JMeter results in CSV with a header row';

/** @throws CommandError if the file is unreadable or in an unsupported format; the message names any invalid line */
export async function readResults(file: string, isWanted: (request: OtherRequest) => boolean): Promise<OtherRequest[]> {
  const requests: OtherRequest[] = [];
  const source = createReadStream(file);
  const content = file.endsWith('.gz') ? source.pipe(createGunzip()) : source;
  source.on('error', (error) => content.destroy(error));
  // JMeter may write its labels in the machine's code page. Only times and outcomes are read, which are ASCII.
  const input = Readable.from(decodeChunks(content, { isLossy: true }));
  const lines = createInterface({ input, crlfDelay: Infinity })[Symbol.asyncIterator]();
  try {
    let first = await lines.next();
    while (first.done !== true && first.value.trim() === '') first = await lines.next();
    const head = first.done === true ? '' : first.value;
    for await (const request of requestsIn(file, head, lines)) if (isWanted(request)) requests.push(request);
    return requests;
  } catch (error) {
    if (error instanceof CommandError) throw error;
    throw new CommandError(`cannot read ${file}: ${(error as Error).message}`);
  } finally {
    source.destroy();
  }
}

function requestsIn(file: string, head: string, lines: AsyncIterator<string>): AsyncGenerator<OtherRequest> {
  if (head.startsWith('{')) return fromJson(file, head, lines);
  if (head.startsWith('<'))
    throw new CommandError(`${file} is XML: configure JMeter to save CSV (jmeter.save.saveservice.output_format=csv)`);
  const delimiter = [',', ';', '\t', '|'].toSorted((a, b) => head.split(b).length - head.split(a).length)[0]!;
  const columns = head.split(delimiter).map((name) => name.trim().replace(/^"|"$/g, ''));
  const rowOf = columns.includes('metric_name')
    ? fromK6Row
    : columns.includes('timeStamp') && columns.includes('elapsed')
      ? fromJMeterRow
      : null;
  if (rowOf === null) throw new CommandError(`${file} begins with ${JSON.stringify(head.slice(0, 80))}: ${EXPECTED}`);
  return fromCsv(file, { delimiter, columns, rowOf }, lines);
}

interface K6Point {
  readonly type?: string;
  readonly metric?: string;
  readonly data?: { readonly time?: string; readonly value?: number; readonly tags?: Readonly<Record<string, string>> };
}

async function* fromJson(file: string, head: string, lines: AsyncIterator<string>): AsyncGenerator<OtherRequest> {
  let number = 0;
  for (let line = head; ;) {
    number++;
    // Most lines are other metrics, and need no parsing.
    if (line.includes('"http_req_duration"') && line.includes('"Point"')) {
      const { data } = parsedPoint(file, line, number);
      const endMs = Date.parse(data?.time ?? '');
      if (Number.isNaN(endMs) || typeof data?.value !== 'number')
        throw new CommandError(`${file}, line ${number}: the request has no valid time or duration`);
      yield { startMs: endMs - data.value, endMs, ok: data.tags?.['expected_response'] !== 'false' };
    }
    const next = await lines.next();
    if (next.done === true) return;
    line = next.value;
  }
}

function parsedPoint(file: string, line: string, number: number): K6Point {
  try {
    return JSON.parse(line) as K6Point;
  } catch {
    throw new CommandError(`${file}, line ${number} is not valid JSON: ${EXPECTED}`);
  }
}

type Row = Readonly<Record<string, string | undefined>>;

interface Table {
  readonly delimiter: string;
  readonly columns: readonly string[];
  /** Returns null for a row of another metric. Missing numbers become NaN. */
  readonly rowOf: (row: Row) => OtherRequest | null;
}

async function* fromCsv(
  file: string,
  { delimiter, columns, rowOf }: Table,
  lines: AsyncIterator<string>,
): AsyncGenerator<OtherRequest> {
  const text = Readable.from(withLineEnds(lines));
  const rows = text.pipe(
    parse({ delimiter, columns: [...columns], relax_column_count: true, relax_quotes: true, skip_empty_lines: true, info: true }),
  );
  text.on('error', (error) => rows.destroy(error));
  for await (const { record, info } of rows as AsyncIterable<{ record: Row; info: { lines: number } }>) {
    const request = rowOf(record);
    if (request === null) continue;
    if (Number.isNaN(request.startMs + request.endMs))
      throw new CommandError(`${file}, line ${info.lines + 1}: the request has no valid time or duration`);
    yield request;
  }
}

async function* withLineEnds(lines: AsyncIterator<string>): AsyncGenerator<string> {
  for (let next = await lines.next(); next.done !== true; next = await lines.next()) yield `${next.value}\n`;
}

function fromK6Row({
  metric_name: metric,
  timestamp,
  metric_value: value,
  expected_response: isExpected,
}: Row): OtherRequest | null {
  if (metric !== 'http_req_duration') return null;
  const endMs = timeOf(timestamp);
  return { startMs: endMs - numberOf(value), endMs, ok: isExpected !== 'false' };
}

function fromJMeterRow({ timeStamp, elapsed, success }: Row): OtherRequest {
  const startMs = timeOf(timeStamp);
  return { startMs, endMs: startMs + numberOf(elapsed), ok: success?.toLowerCase() !== 'false' };
}

const numberOf = (text = ''): number => (text.trim() === '' ? NaN : Number(text));

/** Parses a date string, or a Unix time whose unit (s, ms, µs or ns) is inferred from its magnitude. */
function timeOf(text = ''): number {
  const value = numberOf(text);
  if (Number.isNaN(value)) return Date.parse(text);
  const perMs = value > 1e17 ? 1e-6 : value > 1e14 ? 1e-3 : value > 1e11 ? 1 : 1e3;
  return value * perMs;
}
