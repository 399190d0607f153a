/**
 * Reads and writes report files. Each run gets timestamped files, and the latest run of each drill is also copied to a fixed
 * name:
 *
 *     zone-kill-20261224-180000.html   zone-kill-20261224-180000.json   zone-kill.html   zone-kill.json
 */
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { isSystemFile, parseJson } from '@app/contracts';
import { decodeText } from '@app/files';
import { z } from 'zod';
import { CommandError, counted } from '@app/terminal';
import type { DrillReport } from './drill-report.js';

const OWN_FILE = /-\d{8}-\d{6}\.json$/;

/** Returns the base name of a run's files: `name` (a drill, or "all") followed by `date` in UTC. */
export const reportName = (name: string, date: Date): string =>
  `${name}-${date
    .toISOString()
    .replace(/\D/g, '')
    .replace(/^(\d{8})(\d{6}).*/, '$1-$2')}`;

/** Writes the reports of one run as JSON and HTML. Returns the path of the HTML file. */
export function writeReport(
  directory: string,
  { name, latest }: { readonly name: string; readonly latest: string },
  content: object,
  page: string,
): string {
  mkdirSync(directory, { recursive: true });
  const file = (base: string, ending: string): string => path.join(directory, `${base}.${ending}`);
  writeFileSync(file(name, 'json'), `${JSON.stringify(content, null, 1)}\n`);
  writeFileSync(file(name, 'html'), page);
  if (latest !== name) for (const ending of ['json', 'html']) copyFileSync(file(name, ending), file(latest, ending));
  return file(name, 'html');
}

/** Overwrites a run's files, and the fixed-name copies too if this is the latest run. Returns the path of the HTML file. */
export function rewriteReport(file: string, content: DrillReport | readonly DrillReport[], page: string): string {
  const name = path.basename(file).replace(/\.(json|html)$/, '');
  const latest = name.replace(/-\d{8}-\d{6}$/, '');
  const jsonOf = (base: string): string => path.join(path.dirname(file), `${base}.json`);
  const isNewest = existsSync(jsonOf(latest)) && readFileSync(jsonOf(latest)).equals(readFileSync(jsonOf(name)));
  return writeReport(path.dirname(file), { name, latest: isNewest ? latest : name }, content, page);
}

const measured = z.number().nullable();
/** The fields that the reports of every release contain. */
const Stored = z.object({
  format: z.literal(1),
  drill: z.string(),
  outcome: z.string(),
  environment: z.object({
    date: z.string(),
    commit: z.string(),
    testedRelease: z.string().optional(),
    cluster: z.string(),
    cpus: z.number(),
    loadAverage: z.number(),
  }),
  load: z.object({ ratePerS: z.number(), users: z.number(), listSize: z.number(), seed: z.number() }),
  goals: z.array(z.object({ figure: z.string(), target: z.string(), measured, passed: z.boolean() })),
  figures: z.record(z.string(), measured),
  script: z.object({ durationS: z.number(), warmUpS: z.number().optional() }),
  bands: z.array(z.object({ what: z.string(), fromS: z.number(), toS: z.number(), recoveredS: z.number().optional() })),
  stalls: z.array(z.object({ fromS: z.number(), toS: z.number() })).optional(),
  series: z.array(
    z.object({
      population: z.string(),
      windowS: z.number().optional(),
      points: z.array(
        z.object({
          s: z.number(),
          due: z.number(),
          failed: z.number(),
          completed: z.number().optional(),
          p50Ms: measured,
          p99Ms: measured,
          isMeasured: z.boolean(),
        }),
      ),
    }),
  ),
});
export type StoredReport = z.output<typeof Stored>;

/** Reads the reports of a run, given its JSON or HTML file. Throws a CommandError if the file is not a report. */
export function readReports(file: string): readonly StoredReport[] {
  const [json, content] = readJson(file);
  const read = z
    .array(Stored)
    .min(1)
    .safeParse(Array.isArray(content) ? content : [content]);
  if (!read.success) throw new CommandError(`${json} is not a drill report`);
  return read.data;
}

/** Like `readReports`, but keeps every field so that the reports can be extended and written back. */
export function readOwnReports(file: string): DrillReport | readonly DrillReport[] {
  readReports(file);
  return readJson(file)[1] as DrillReport | readonly DrillReport[];
}

function readJson(file: string): [json: string, content: unknown] {
  const json = file.replace(/\.html$/, '.json');
  try {
    return [json, parseJson(decodeText(readFileSync(json), 'it'), json)];
  } catch (error) {
    throw new CommandError(`cannot read ${json}: ${(error as Error).message}`);
  }
}

/** Returns the last `count` runs in a directory, oldest first. Throws a CommandError if there are fewer. */
export function lastRuns(directory: string, count: number): string[] {
  let names: string[] = [];
  try {
    names = readdirSync(directory).filter((name) => OWN_FILE.test(name) && !isSystemFile(name));
  } catch {
    // Nothing has run yet.
  }
  const files = names.map((name) => path.join(directory, name)).sort((a, b) => statSync(a).mtimeMs - statSync(b).mtimeMs);
  if (files.length < count)
    throw new CommandError(
      `${directory} has reports of ${counted(files.length, 'run')}, but this command needs ${count}: name the reports, or choose another directory with --report`,
    );
  return files.slice(-count);
}
