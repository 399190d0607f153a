/**
 * Translates the commands and flags of release 0.1.0 to their current spelling, so that the command table and its help need to
 * know only one spelling.
 */
import type { Environment } from '@app/environment';

/**
 * The former subcommands of `triptych cluster`, keyed by the command that they now belong to. Former subcommands that are not
 * listed, such as `status`, are now top-level commands.
 */
const PARENTS: Readonly<Record<string, readonly string[]>> = {
  process: ['kill', 'stop', 'start', 'pause', 'resume'],
  members: ['add', 'remove', 'replace', 'drain', 'weight', 'cancel', 'history'],
};

const KEY_FILE = { '--key': '--key-file' };
const LISTS_PER_SECOND = { '--rate': '--lists-per-second' };
const RENAMED_FLAGS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  start: KEY_FILE,
  upgrade: { '--back': '--rollback' },
  backup: { ...KEY_FILE, '--rate': '--mb-per-second' },
  restore: KEY_FILE,
  export: KEY_FILE,
  import: { ...LISTS_PER_SECOND, '--key': '--key-pattern' },
  migrate: { ...LISTS_PER_SECOND, '--mend': '--repair' },
};

/** Flags without a value that could precede the subcommand of `cluster` or `migrate`. */
const SWITCH = /^(-h|--(help|json|back|history|dry-run|with-removed|once|follow|mend|repair|skip-other-keys|exact-ids))$|=/;

export function withoutAliases([command, ...args]: readonly string[]): string[] {
  if (command === undefined) return [];
  if (command === 'members' && splitSubcommand(args)[0] === undefined && !asksForHelp(args)) return [command, 'list', ...args];
  const [name, ...rest] =
    command === 'cluster' ? clusterCommand(args) : command === 'migrate' ? migrateCommand(args) : [command, ...args];
  const renamed = Object.hasOwn(RENAMED_FLAGS, name!) ? RENAMED_FLAGS[name!]! : {};
  return [name!, ...rest.map((arg) => arg.replace(/^--[a-z]+(?==|$)/, (flag) => renamed[flag] ?? flag))];
}

function clusterCommand(args: readonly string[]): string[] {
  const [name, rest] = splitSubcommand(args);
  if (name === undefined) return [asksForHelp(args) ? '--help' : 'cluster'];
  const parent = Object.keys(PARENTS).find((key) => PARENTS[key]!.includes(name));
  // In release 0.1.0, every subcommand accepted --json and --gone, even if it ignored them. Drop these flags where they are no
  // longer accepted.
  const hasJson = ['status', 'history', 'settings'].includes(name);
  const hasGone = parent === 'members' && name !== 'history';
  const kept = rest.filter((arg, at) =>
    arg === '--json' ? hasJson : hasGone || !(/^--gone(=|$)/.test(arg) || rest[at - 1] === '--gone'),
  );
  return [...(parent === undefined ? [] : [parent]), name, ...kept];
}

function migrateCommand(args: readonly string[]): string[] {
  const [name, rest] = splitSubcommand(args);
  if (name === undefined) return ['migrate', ...(asksForHelp(args) ? [] : ['status']), ...args];
  return name === 'from' ? ['import', ...rest] : ['migrate', name, ...rest];
}

const asksForHelp = (args: readonly string[]): boolean => args.includes('--help') || args.includes('-h');

/**
 * Separates the subcommand from the other arguments. The subcommand is the first argument that is neither a flag nor a flag's
 * value.
 */
function splitSubcommand(args: readonly string[]): [name: string | undefined, rest: string[]] {
  let at = 0;
  while (args[at]?.startsWith('-')) at += SWITCH.test(args[at]!) ? 1 : 2;
  return [args[at], args.toSpliced(at, 1)];
}

/** `cluster` and `token` address a local cluster, even if the variables of a production deployment are set. */
export function environmentFor(args: readonly string[], environment: Environment): Environment {
  return args[0] === 'cluster' || args[0] === 'token' ? { ...environment, TRIPTYCH_SEEDS: undefined } : environment;
}
