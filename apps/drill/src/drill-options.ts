/** The drill's command line. Each invalid value is reported on a line of its own, with what was expected. */
import path from 'node:path';
import { parseArgs } from 'node:util';
import { CommandError, commandTo } from '@app/terminal';
import { localPathSetting } from '@app/environment';
import { z } from 'zod';
import { DEFAULT_MIX, type Mix } from './load/load-plan.js';
import { DRILL_NAMES, isDrillName, type DrillName } from './script/named-drills.js';

export const USAGE = `Usage: ${commandTo('drill', '[DRILL]', '[options]')}
       ${commandTo('drill', 'compare', '[REPORT', 'REPORT]')}     two runs beside each other; default: the last two
       ${commandTo('drill', 'results', 'FILE', '[REPORT]')}       adds what k6 or JMeter measured to the report of the last run
  DRILL is ${DRILL_NAMES.join(', ')}; default: ${DRILL_NAMES[0]}
  --all [DRILL ...]   run every drill, or these, in their brief form, and print a summary
  --script FILE       run faults from a JSON timeline (see docs/DRILL.md)
  --slo FILE          use the goals in this JSON file instead of the default ones
  --peak              only measure the cluster's peak throughput
  --data DIR          data directory of a running cluster; without it the drill starts its own
  --target URL,URL    gateways of a running cluster, one per zone; injecting faults also needs --data
  --zones N, --nodes-per-zone N    size of the drill's own cluster; default: 3 zones of 2 nodes
  --engine E          cassandra: the drill's own cluster keeps its lists in a local Apache Cassandra, a node in each zone
  --rate N            requests per second; default: 30% of the peak, which is measured first
  --arrivals A        poisson (default) or uniform
  --users N           default: 200
  --list-size N       films per list at the start; default: 20
  --skew N            how unevenly users are active, 0 (equal) to 2; default: 0.8
  --mix WEIGHTS       default: list=60,add=20,remove=12,move=3,home=5
  --seed N            default: 1
  --duration S        length of the fault in seconds
  --brief             shorten every phase
  --report DIR        directory for the report; default: .triptych-drill
  --push URL          send the figures to a Prometheus Pushgateway`;

const text = { type: 'string' } as const;
const flag = { type: 'boolean' } as const;

const number = (least: number, most: number) =>
  z.coerce
    .number({ error: `a number from ${least} to ${most}` })
    .min(least, { error: `a number from ${least} to ${most}` })
    .max(most, { error: `a number from ${least} to ${most}` });
const whole = (least: number, most: number) => number(least, most).int({ error: 'a whole number' });

export const DEFAULT_REPORT = '.triptych-drill';

const Options = z.object({
  all: z.boolean().default(false),
  peak: z.boolean().default(false),
  brief: z.boolean().default(false),
  script: z.string().optional(),
  slo: z.string().optional(),
  data: localPathSetting.optional(),
  target: z.string().transform(readOrigins).optional(),
  zones: whole(1, 9).default(3),
  'nodes-per-zone': whole(1, 9).default(2),
  engine: z.enum(['triptych', 'cassandra'], { error: 'triptych or cassandra' }).default('triptych'),
  rate: number(1, 50_000).optional(),
  arrivals: z.enum(['poisson', 'uniform'], { error: 'poisson or uniform' }).default('poisson'),
  users: whole(1, 100_000).default(200),
  'list-size': whole(1, 200).default(20),
  seed: whole(0, 2 ** 31).default(1),
  skew: number(0, 2).default(0.8),
  mix: z.string().transform(readMix).default(DEFAULT_MIX),
  duration: number(1, 3_600).optional(),
  push: z
    .string()
    .refine((url) => /^https?:$/.test(URL.parse(url)?.protocol ?? ''), {
      error: 'the URL of a Pushgateway, such as http://127.0.0.1:9091',
    })
    .optional(),
  report: localPathSetting.prefault(DEFAULT_REPORT),
});
export type DrillOptions = z.output<typeof Options> & {
  readonly drill: DrillName | null;
  /** Those to run with --all; empty for every one. */
  readonly drills: readonly DrillName[];
};

/** @throws CommandError */
export function readOptions(args: readonly string[]): DrillOptions {
  const { values, positionals } = parsed(args);
  const [name, ...more] = positionals;
  const isAll = (values as { all?: boolean }).all === true;
  if ((more.length > 0 && !isAll) || !positionals.every(isDrillName))
    throw new CommandError(`no drill ${JSON.stringify(positionals.join(' '))}\n${USAGE}`);
  const read = Options.safeParse(values);
  if (!read.success)
    throw new CommandError(
      read.error.issues
        .map(
          ({ path: [option], message }) =>
            `--${String(option)} is ${JSON.stringify((values as Record<string, unknown>)[String(option)])}: expected ${message}`,
        )
        .join('\n'),
    );
  const chosen = [name !== undefined && !isAll, read.data.all, read.data.script !== undefined, read.data.peak].filter(
    Boolean,
  ).length;
  if (chosen > 1) throw new CommandError('choose only one: a drill, --all, --script or --peak');
  if (isAll) return { ...read.data, drill: null, drills: positionals };
  return { ...read.data, drill: name === undefined ? null : (name as DrillName), drills: [] };
}

/** Options that name places on this machine; they do not change what is run. */
const PLACES: ReadonlySet<string> = new Set(['report', 'data', 'push']);
/** Options that name a file, whose content belongs to the run. */
const FILES: ReadonlySet<string> = new Set(['script', 'slo']);
const LAYOUT: ReadonlySet<string> = new Set(['zones', 'nodes-per-zone']);

/** The words after `compare` or `results`: files, and the directory of the reports. @param counts how many files there may be   @throws CommandError */
export function readReportWords(
  command: string,
  args: readonly string[],
  counts: readonly number[],
): { readonly files: readonly string[]; readonly directory: string } {
  const { values, positionals: files } = parsed(args);
  const others = Object.keys(values).filter((option) => option !== 'report');
  if (others.length > 0 || !counts.includes(files.length))
    throw new CommandError(`${command} takes ${counts.join(' or ')} files, and --report DIR\n${USAGE}`);
  const { report } = values as { report?: string };
  return { files, directory: report === undefined ? DEFAULT_REPORT : readOptions([`--report=${report}`]).report };
}

export interface RepeatedRun {
  readonly args: readonly string[];
  readonly seed: number;
  /** The rate that was used, per second; it was measured if none was given. */
  readonly ratePerS: number;
  /** Of the cluster, if it was a running one; else the arguments say it. */
  readonly layout: { readonly zones: number; readonly nodesPerZone: number } | null;
}

/** The command that repeats a run on any machine, on a cluster of its own. It names whatever the run chose by itself. */
export function commandAgain({ args, seed, ratePerS, layout }: RepeatedRun): string {
  const { tokens } = parsed(args);
  const given = new Set(tokens.flatMap((token) => (token.kind === 'option' ? [token.name] : [])));
  const repeated = tokens.flatMap((token) => {
    if (token.kind === 'positional') return [token.value];
    if (token.kind !== 'option' || token.name === 'seed' || PLACES.has(token.name) || (layout !== null && LAYOUT.has(token.name)))
      return [];
    if (token.value === undefined) return [`--${token.name}`];
    return [`--${token.name}`, quoted(FILES.has(token.name) ? path.basename(token.value) : token.value)];
  });
  const chosen = [
    ...(layout === null ? [] : ['--zones', String(layout.zones), '--nodes-per-zone', String(layout.nodesPerZone)]),
    ...(given.has('rate') ? [] : ['--rate', String(ratePerS)]),
  ];
  return commandTo('drill', ...repeated, ...chosen, '--seed', String(seed));
}

/** For a shell. */
const quoted = (word: string): string => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`);

function parsed(args: readonly string[]) {
  try {
    return parseArgs({
      args: [...args],
      allowPositionals: true,
      tokens: true,
      options: {
        all: flag,
        peak: flag,
        brief: flag,
        script: text,
        slo: text,
        data: text,
        target: text,
        zones: text,
        'nodes-per-zone': text,
        engine: text,
        rate: text,
        arrivals: text,
        users: text,
        'list-size': text,
        seed: text,
        skew: text,
        mix: text,
        duration: text,
        report: text,
        push: text,
      },
    });
  } catch (error) {
    throw new CommandError(`${(error as Error).message.split(/[.\n]/)[0]}\n${USAGE}`);
  }
}

/** Accepts scheme, host and port only: the drill adds the paths, and does not speak TLS. */
function readOrigins(value: string, context: z.RefinementCtx): string[] {
  const urls = value.split(',').map((url) => URL.parse(url));
  if (urls.every((url) => url?.protocol === 'http:' && url.pathname === '/')) return urls.map((url) => url!.origin);
  context.addIssue({ code: 'custom', message: 'http://HOST:PORT of each gateway, separated by commas' });
  return z.NEVER;
}

function readMix(value: string, context: z.RefinementCtx): Mix {
  const weights = Object.fromEntries(value.split(',').map((part) => [part.split('=')[0]!, Number(part.split('=')[1])]));
  const isGood =
    Object.entries(weights).every(([kind, weight]) => kind in DEFAULT_MIX && weight >= 0) &&
    Object.values(weights).some((weight) => weight > 0);
  if (isGood) return { list: 0, add: 0, remove: 0, move: 0, home: 0, ...weights };
  context.addIssue({ code: 'custom', message: `weights of ${Object.keys(DEFAULT_MIX).join(', ')}, for example list=60,add=20` });
  return z.NEVER;
}
