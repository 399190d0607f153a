/** The command line of `migrate`. Arguments and options of other commands are rejected, except for the throttling options. */
import { parseArgs } from 'node:util';
import { CommandError, commandTo } from '@app/terminal';
import { SOURCE_OPTIONS, SOURCE_USAGE, quoted } from '@app/import';

export const USAGE: string = `usage: ${commandTo('migrate', 'COMMAND')} [--data DIR]
  status                            where the migration stands, and what is safe next
  copy [--once]                     copies all lists to the other store, and then what users change
  check [--mend] [--report FILE]    compares all lists of both stores
  shadow --writes 5% --reads 5%     repeats the calls of a share of the users at the other store
  both on | off                     acknowledges writes once both stores have them
  serve new | old                   lets the new store serve, or the old one again
  from SOURCE [--follow]            adds the lists of a file, a Redis server or a table in Cassandra
  --follow                          with from: copies what changes in Redis or Cassandra, too, until Ctrl-C
  --rate N, --between 22:00-06:00   with copy, check, serve and from: lists per second, and the hours in which to run
  --workers N                       with the same commands: lists to process concurrently; default: 8
Options of from:
${SOURCE_USAGE}`;

const [TEXT, FLAG] = [{ type: 'string' }, { type: 'boolean' }] as const;
const PACE = { rate: TEXT, between: TEXT, workers: TEXT } as const;

/** Each command with its options and its required argument: a keyword, any text, or none. */
const COMMANDS = {
  status: { argument: null, options: {} },
  copy: { argument: null, options: { once: FLAG } },
  check: { argument: null, options: { mend: FLAG, report: TEXT } },
  shadow: { argument: null, options: { writes: TEXT, reads: TEXT } },
  both: { argument: /^(?:on|off)$/, options: {} },
  serve: { argument: /^(?:new|old)$/, options: {} },
  from: { argument: /./, options: { ...SOURCE_OPTIONS, follow: FLAG, once: FLAG } },
} as const;
type Verb = keyof typeof COMMANDS;

/**
 * Every command accepts the rate options, because scripts pass the same ones to all. A command that reads no lists ignores them.
 */
const COMMON = { ...PACE, data: TEXT, help: { type: 'boolean', short: 'h' } } as const;
const OPTIONS = { ...COMMON, ...COMMANDS.check.options, ...COMMANDS.shadow.options, ...COMMANDS.from.options } as const;

export interface CommandLine {
  readonly verb: Verb;
  /** '' for a command without one. */
  readonly argument: string;
  readonly values: ReturnType<typeof parse>['values'];
}

/** @returns null if help is asked for   @throws CommandError */
export function commandLineOf(args: readonly string[]): CommandLine | null {
  const { positionals, values, tokens } = parse(args);
  if (values.help) return null;
  const [name = 'status', argument, ...more] = positionals;
  if (!Object.hasOwn(COMMANDS, name)) throw new CommandError(USAGE);
  const verb = name as Verb;
  const expected = COMMANDS[verb].argument;
  if (more.length > 0 || !(expected === null ? argument === undefined : expected.test(argument ?? ''))) {
    throw new CommandError(USAGE);
  }
  for (const token of tokens) {
    if (token.kind !== 'option') continue;
    const owners = Object.entries(COMMANDS).flatMap(([owner, { options }]) => (token.name in options ? [owner] : []));
    if (!(token.name in COMMON) && !owners.includes(verb)) {
      throw new CommandError(`--${token.name} is not an option of ${verb}; it applies to ${owners.join(', ')}`);
    }
    const last = values[token.name];
    if (typeof last === 'string' && last !== token.value) {
      throw new CommandError(`--${token.name} is given twice: ${quoted(token.value ?? '')} and ${quoted(last)}`);
    }
  }
  if (values.once && values.follow) throw new CommandError('--once and --follow cannot be used together');
  return { verb, argument: argument ?? '', values };
}

function parse(args: readonly string[]) {
  try {
    return parseArgs({ args: [...args], allowPositionals: true, tokens: true, options: OPTIONS });
  } catch (error) {
    throw new CommandError(`${(error as Error).message}\n${USAGE}`);
  }
}
