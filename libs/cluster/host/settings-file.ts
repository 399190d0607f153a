/** A host's settings file: NAME=VALUE lines, as Node's `--env-file` reads them. */
import { readFileSync } from 'node:fs';
import { parseEnv } from 'node:util';
import { ConfigurationError, type Environment, type HostAddress, PROCESS_VARIABLES } from '@app/environment';
import { decodeText, EncodingError, replaceFile } from '@app/files';

/** The variables that `serve` derives from the data directory, the port and the cluster state. */
const DERIVED = [
  'TRIPTYCH_NODE_ID',
  'TRIPTYCH_ZONE',
  'TRIPTYCH_STORE_ID',
  'TRIPTYCH_CLUSTER_ID',
  'TRIPTYCH_CLUSTER_DIR',
  'TRIPTYCH_DATA_DIR',
  'TRIPTYCH_ADMIN_TOKEN_FILE',
  'TRIPTYCH_SECRET_FILE',
  'TRIPTYCH_MEMBERS',
  'TRIPTYCH_SEEDS',
  'TRIPTYCH_REPLICATION_FACTOR',
  'TRIPTYCH_SURVIVE',
  'TRIPTYCH_TLS',
  'TRIPTYCH_TLS_DIR',
  'TRIPTYCH_PORT_HTTP',
  'TRIPTYCH_PORT_WIRE',
  'TRIPTYCH_PORT_ADMIN',
  'TRIPTYCH_PORT_METRICS',
] as const;
export type DerivedVariable = (typeof DERIVED)[number];

const KNOWN = ['TRIPTYCH_PORT', 'TRIPTYCH_WORKERS', ...PROCESS_VARIABLES.store, ...PROCESS_VARIABLES.gateway];
/** The name at the start of a line, and its `=`, if it has one. */
const NAME = /^\s*(?:export\s+)?([^\s=#]+)\s*(=)?/;

/** @throws ConfigurationError with a line for each TRIPTYCH_ name that cannot be set here */
export function readSettings(file: string): Environment {
  const lines = linesOf(file);
  const problems = lines.flatMap((line, index) => {
    const problem = problemOf(line);
    return problem === null ? [] : [`${file}, line ${index + 1}: ${problem}`];
  });
  if (problems.length > 0) throw new ConfigurationError(problems.join('\n'));
  return parseEnv(lines.join('\n'));
}

function problemOf(line: string): string | null {
  const [, name = '', equals] = NAME.exec(line) ?? [];
  if (!/^TRIPTYCH_/i.test(name)) return null;
  if (equals === undefined) return 'expected NAME=VALUE';
  const isDerived = DERIVED.some((derived) => derived === name);
  if (isDerived && name.startsWith('TRIPTYCH_PORT_')) return `${name} cannot be set: all ports follow TRIPTYCH_PORT`;
  if (isDerived) return `${name} cannot be set, because \`triptych serve\` sets it`;
  return KNOWN.includes(name) ? null : `${name} is not a known setting: see docs/reference/configuration.md`;
}

export function createSettings(file: string, { host, port }: HostAddress): void {
  const lines = [
    '# The settings of this host. `triptych serve` reads them when it starts. See docs/operate/hosts.md.',
    `TRIPTYCH_ADVERTISE=${host}`,
    `TRIPTYCH_PORT=${port}`,
  ];
  replaceFile(file, `${lines.join('\n')}\n`);
}

/** Sets one variable, and keeps the other lines. The value must need no quotes. */
export function saveSetting(file: string, name: string, value: string): void {
  const setting = `${name}=${value}`;
  const lines = linesOf(file).map((line) => (NAME.exec(line)?.[1] === name ? setting : line));
  replaceFile(file, `${(lines.includes(setting) ? lines : [...lines, setting]).join('\n')}\n`);
}

/** Releases without workers reject the setting, so it is omitted if such a release could otherwise run the host. */
export function saveWorkers(file: string, count: number): void {
  if (count > 1) return saveSetting(file, 'TRIPTYCH_WORKERS', String(count));
  const others = linesOf(file).filter((line) => NAME.exec(line)?.[1] !== 'TRIPTYCH_WORKERS');
  replaceFile(file, `${others.join('\n')}\n`);
}

function linesOf(file: string): string[] {
  try {
    return decodeText(readFileSync(file), file)
      .trimEnd()
      .split(/\r\n?|\n/);
  } catch (error) {
    throw error instanceof EncodingError ? new ConfigurationError(error.message) : error;
  }
}
