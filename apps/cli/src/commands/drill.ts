import { Command, Option } from '@commander-js/extra-typings';
import {
  addResults,
  CAPACITY_DEFAULTS,
  compareRuns,
  DEFAULT_MAX_ERROR_RATE,
  DEFAULT_MIX,
  DEFAULT_OPTIONS,
  DRILL_NAMES,
  isDrillName,
  isUserPrefix,
  PRODUCTION_DEFAULTS,
  runCapacity,
  runDrills,
  textOfMix,
  withCiFiles,
} from '@app/drill';
import type { CapacityOptions, CiResults, DrillName, Mix } from '@app/drill';
import { LIST_NAME_PATTERN } from '@app/contracts';
import { localPath } from '@app/environment';
import { CommandError, type Output, UsageError } from '@app/terminal';
import type { Context } from '../context.js';
import { jsonOption, report } from '../options.js';

export function drill(context: Context, run: typeof runDrills = runDrills, search: typeof runCapacity = runCapacity) {
  const { arrivals, engine, listSize, nodesPerZone, seed, skew, users, zones } = DEFAULT_OPTIONS;
  const command = new Command('drill')
    .summary('inject a fault under load, and check the guarantees')
    .description(
      'Puts a cluster under load, injects a fault, and checks what the clients observed. Every fault is undone afterwards. ' +
        'Exits with 0 if every goal was met, 1 if a goal was missed or a guarantee was violated, 2 if the drill could not be ' +
        'carried out, and 3 if it did not observe the fault, or measured too little for a verdict.',
    )
    .enablePositionalOptions()
    .argument('[drills...]', `one drill (default: zone-kill), or several with --all: ${DRILL_NAMES.join(', ')}`)
    .option('--all', 'run the named drills, or all that need neither regions nor a cache, and print a summary; implies --brief')
    .option(
      '--script <file>',
      'inject the faults of this JSON timeline instead of a named drill; repeat it to run several',
      collect,
    )
    .option('--slo <file>', 'use the goals in this JSON file instead of the default goals')
    .option('--peak', "only measure the cluster's peak throughput")
    .option(
      '--data <dir>',
      'data directory of a running local cluster or of a host (default: start a temporary cluster)',
      path('--data'),
    )
    .addOption(new Option('--context <name>', 'context of the production deployment to test').conflicts('data'))
    .option('--target <urls>', 'URL of a load balancer, or URLs of gateways, separated by commas', readTargets)
    .option('--ca <file>', 'certificate authority to trust for https URLs', path('--ca'))
    .option(
      '--max-error-rate <share>',
      `error rate above which the drill stops and undoes the fault, or off (default: ${100 * DEFAULT_MAX_ERROR_RATE}% in production, otherwise off)`,
      readErrorRate,
    )
    .option(
      '--alarm <url|command>',
      'stop and undo the fault unless this URL or shell command reports no alarm; repeatable',
      readAlarm,
    )
    .option(
      '--patience <ms>',
      `time after which a device tries another gateway (default: ${PRODUCTION_DEFAULTS.patience} in production and across regions, otherwise 150)`,
      integer('--patience', 10, 60_000),
    )
    .addOption(
      new Option('--clean <prefix>', 'only remove the test users of an earlier drill')
        .argParser(readUserPrefix)
        .conflicts(['all', 'script', 'peak']),
    )
    .option(
      '--regions <n>',
      'regions of the temporary cluster (default: 2 for a region drill, otherwise 1)',
      integer('--regions', 1, 3),
    )
    .option('--zones <n>', 'zones in each region of the temporary cluster', integer('--zones', 1, 9), zones)
    .option('--nodes-per-zone <n>', 'store nodes in each of those zones', integer('--nodes-per-zone', 1, 9), nodesPerZone)
    .option('--engine <name>', 'engine of the temporary cluster: triptych or cassandra', oneOf('--engine', ENGINES), engine)
    .addOption(
      new Option('--gateway <file>', 'your own gateway for the temporary cluster, such as dist/main.js')
        .argParser(path('--gateway'))
        .conflicts(['data', 'context', 'target']),
    )
    .option(
      '--rate <n>',
      `requests per second (default: ${PRODUCTION_DEFAULTS.rate} in production, otherwise 30% of the measured peak)`,
      number('--rate', 1, 50_000),
    )
    .option('--arrivals <kind>', 'spacing of the requests: poisson or uniform', oneOf('--arrivals', ARRIVALS), arrivals)
    .option('--users <n>', 'number of users', integer('--users', 1, 100_000), users)
    .option(
      '--list <name>',
      'declared list to check (default: the favorites, or the first declared list of a gateway without them)',
      readListName,
    )
    .option('--value <json>', "value of that list's items (default: derived from the list's schema)", readValue)
    .option('--list-size <n>', 'films in each list at the start', integer('--list-size', 1, 200), listSize)
    .option('--skew <n>', 'Zipf exponent of user activity, from 0 (even) to 2', number('--skew', 0, 2), skew)
    .option('--mix <weights>', `weights of the operations and of your routes (default: ${textOfMix(DEFAULT_MIX)})`, readMix)
    .option('--routes <file>', 'JSON file that declares custom gateway routes for use in --mix')
    .option('--seed <n>', 'seed of the generated load', integer('--seed', 0, 2 ** 31), seed)
    .option('--generators <n>', 'number of load generator processes', integer('--generators', 1, 64), DEFAULT_OPTIONS.generators)
    .option('--duration <seconds>', 'duration of the fault', number('--duration', 1, 3_600))
    .option('--brief', 'shorten every phase')
    .option('--push <url>', 'send the measurements to this Prometheus Pushgateway', readPushUrl)
    .option('--junit <file>', 'write the verdicts and goals to this file as JUnit XML', path('--junit'))
    .option('--summary <file>', 'append a Markdown summary to this file, such as $GITHUB_STEP_SUMMARY', path('--summary'))
    .addOption(reportOption())
    .addOption(jsonOption())
    .hook('preSubcommand', (parent, subcommand) => {
      const early = parent.options.find((option) => parent.getOptionValueSource(option.attributeName()) === 'cli');
      if (early) throw new UsageError(`${early.long} cannot precede ${subcommand.name()}`);
    })
    .action((names, { json, ...options }) =>
      carryOutForCi(context, json, options, (output, ci) => {
        const drills = names.map(readDrillName);
        if (drills.length > 1 && !options.all) throw new UsageError('to run several drills, add --all');
        if ([drills.length > 0 || options.all, options.script !== undefined, options.peak].filter(Boolean).length > 1)
          throw new UsageError('choose only one: a drill, --all, --script or --peak');
        if ((options.peak || options.clean !== undefined) && (options.junit ?? options.summary) !== undefined)
          throw new UsageError('--junit and --summary cannot be used with --peak or --clean, which produce no verdict');
        requireUsersForGenerators(options);
        if (
          options.clean !== undefined &&
          (drills.length > 0 || (options.context ?? options.data ?? options.target) === undefined)
        )
          throw new UsageError('--clean requires --context, --data or --target, and does not accept a drill name');
        return run({ ...DEFAULT_OPTIONS, ...options, drills }, { ...context, output }, ci);
      }),
    );
  const { startRate, duration, localMaxRate } = CAPACITY_DEFAULTS;
  const rate = (flag: string) => integer(flag, 1, 1_000_000);
  const capacity = command
    .command('capacity')
    .summary('find the highest request rate that meets the goals, with all zones up and with one lost')
    .description(
      'Raises the request rate until a goal is missed, first with all zones up and then with one zone lost, and reports the ' +
        'headroom. This deliberately overloads the cluster. The exit codes are the same as for a drill.',
    )
    .option(
      '--required-rate <n>',
      'requests per second that the cluster must serve (default: report the headroom over the current traffic)',
      rate('--required-rate'),
    )
    .option(
      '--max-rate <n>',
      `highest rate to send; required in production (default: ${localMaxRate} on a local cluster)`,
      rate('--max-rate'),
    )
    .option('--start-rate <n>', 'rate of the first trial', rate('--start-rate'), startRate)
    .option('--duration <seconds>', 'measurement period of each trial', number('--duration', 1, 600), duration)
    .option(
      '--script <file>',
      'JSON script whose only step takes a zone out of service (default: kill a zone of a local cluster)',
      (file) => [file],
    );
  for (const option of command.options) if (!NOT_FOR_CAPACITY.has(option.name())) capacity.addOption(option);
  capacity.action((given) => {
    const { json, ...options } = given as CapacityOptions & { readonly json?: boolean };
    return carryOutForCi(context, json, options, (output, ci) => {
      requireUsersForGenerators(options);
      return search({ ...DEFAULT_OPTIONS, ...options, drills: [] }, { ...context, output }, ci);
    });
  });
  const subcommand = (name: string, description: string) =>
    command.command(name).description(description).addOption(reportOption()).addOption(jsonOption());
  subcommand('compare', 'compare two runs side by side')
    .argument('[reports...]', 'two reports, as JSON or HTML files (default: the last two runs)')
    .action((files, options) => carryOut(context, options.json, (output) => compareRuns(files, options.report, output)));
  subcommand('results', 'add the measurements of k6 or JMeter to the report of a run')
    .argument('<file>', 'the results file of k6 or JMeter')
    .argument('[report]', 'the report to add them to (default: the last run)')
    .action((file, run, options) => carryOut(context, options.json, (output) => addResults(file, run, options.report, output)));
  return command;
}

/**
 * Runs `work`, and prints its result if `json` is set. Any error results in exit code 2, because exit code 1 is reserved for a
 * negative verdict.
 */
async function carryOut(context: Context, json: boolean | undefined, work: (output: Output) => unknown): Promise<void> {
  const { output } = context;
  try {
    report(context, json, await work(json ? { ...output, print: output.warn } : output), []);
  } catch (error) {
    throw new UsageError(error instanceof CommandError ? error.message : ((error as Error).stack ?? String(error)));
  }
}

/** Like `carryOut`, for work that ends with a verdict. Writes the files for CI even if the work fails. */
function carryOutForCi(
  context: Context,
  json: boolean | undefined,
  files: Parameters<typeof withCiFiles>[0],
  work: (output: Output, ci: CiResults) => ReturnType<typeof runDrills>,
): Promise<void> {
  return carryOut(context, json, async (output) => {
    const { exitCode, result } = await withCiFiles(files, (ci) => work(output, ci));
    context.exitCode = exitCode;
    return result;
  });
}

function requireUsersForGenerators({ generators, users }: Readonly<Record<'generators' | 'users', number>>): void {
  if (generators > users) throw new UsageError('--generators cannot exceed --users');
}

/** `drill capacity` shares all other options of `drill`. */
const NOT_FOR_CAPACITY = new Set(['regions', 'all', 'peak', 'clean', 'rate', 'brief', 'push', 'script', 'duration']);
const ENGINES = ['triptych', 'cassandra'] as const;
const ARRIVALS = ['poisson', 'uniform'] as const;

const reportOption = () =>
  new Option('--report <dir>', 'directory of the reports').argParser(path('--report')).default(DEFAULT_OPTIONS.report);

function invalid(flag: string, text: string, expected: string): never {
  throw new UsageError(`${flag} is ${JSON.stringify(text)}: expected ${expected}`);
}

const path = (flag: string) => (text: string) => localPath(text, flag);

const number = (flag: string, min: number, max: number) => (text: string) =>
  Number(text) >= min && Number(text) <= max ? Number(text) : invalid(flag, text, `a number from ${min} to ${max}`);

const integer = (flag: string, min: number, max: number) => (text: string) =>
  Number.isInteger(Number(text)) ? number(flag, min, max)(text) : invalid(flag, text, `a whole number from ${min} to ${max}`);

const collect = (text: string, earlier: readonly string[] | undefined): readonly string[] => [...(earlier ?? []), text];

/** An empty command would always be quiet, and is what an unset variable expands to. The message omits a URL's secrets. */
function readAlarm(text: string, earlier: readonly string[] | undefined): readonly string[] {
  const alarm = text.trim();
  if (alarm !== '' && (!/^https?:/i.test(alarm) || (/^\w+:\/\//.test(alarm) && URL.canParse(alarm))))
    return collect(alarm, earlier);
  throw new UsageError(
    `--alarm is ${alarm === '' ? 'empty' : 'not a valid URL'}: expected an http or https URL, or a shell command`,
  );
}

function oneOf<T extends string>(flag: string, choices: readonly T[]): (text: string) => T {
  return (text) => choices.find((choice) => choice === text) ?? invalid(flag, text, choices.join(' or '));
}

function readDrillName(name: string): DrillName {
  if (isDrillName(name)) return name;
  throw new UsageError(`unknown drill ${JSON.stringify(name)}: expected one of ${DRILL_NAMES.join(', ')}`);
}

/** The path of a URL is a prefix, to which the drill adds its own paths. */
function readTargets(text: string): string[] {
  const urls = text.split(',').map((url) => URL.parse(url));
  if (urls.every((url) => /^https?:$/.test(url?.protocol ?? '') && url!.search === ''))
    return urls.map((url) => url!.origin + url!.pathname.replace(/\/+$/, ''));
  return invalid(
    '--target',
    text,
    'http://HOST:PORT or https://HOST:PORT of a load balancer or of each gateway, with an optional path, separated by commas',
  );
}

/** Rejects a bare `1` or `5`, which is ambiguous: as a fraction it would disable the limit, but a percentage may be meant. */
function readErrorRate(text: string): number | 'off' {
  const [, number, unit] = /^\s*(\d*[.,]?\d+(?:e-\d+)?)\s*(%?)\s*$/.exec(text) ?? [];
  const share = Number(number?.replace(',', '.')) / (unit ? 100 : 1);
  if (text.toLowerCase() === 'off' || (unit && share === 1)) return 'off';
  return share < 1 ? share : invalid('--max-error-rate', text, 'a percentage such as 5%, a fraction such as 0.05, or off');
}

const readUserPrefix = (text: string): string =>
  isUserPrefix(text) ? text : invalid('--clean', text, 'the prefix that the drill printed, such as drill-0123456789abcdef-');

const readListName = (text: string): string =>
  LIST_NAME_PATTERN.test(text) ? text : invalid('--list', text, 'the name of a declared list, such as not-interested');

function readValue(text: string): string {
  try {
    return JSON.stringify(JSON.parse(text));
  } catch {
    return invalid('--value', text, 'JSON, such as {"reason":"seen it"}');
  }
}

function readPushUrl(text: string): string {
  if (/^https?:$/.test(URL.parse(text)?.protocol ?? '')) return text;
  return invalid('--push', text, 'the URL of a Pushgateway, such as http://127.0.0.1:9091');
}

function readMix(text: string): Mix {
  const weights = text.split(',').map((part) => [part.split('=')[0]!, Number(part.split('=')[1])] as const);
  if (weights.every(([, weight]) => Number.isFinite(weight) && weight >= 0) && weights.some(([, weight]) => weight > 0))
    return { list: 0, add: 0, remove: 0, move: 0, home: 0, ...Object.fromEntries(weights) };
  return invalid('--mix', text, `weights of ${Object.keys(DEFAULT_MIX).join(', ')} or your --routes, such as list=60,add=20`);
}
