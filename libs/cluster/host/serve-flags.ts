/** The flags of `triptych serve`. The server parses them itself, so that it does not have to keep the CLI code in memory. */
import { parseArgs } from 'node:util';
import { type Environment, localPath } from '@app/environment';
import { UsageError } from '@app/terminal';
import { type Role, ROLES } from './host-directory.js';
import { hasCredential } from './replica-configuration.js';

export const SERVE_FLAGS = {
  data: { type: 'string', value: 'dir', help: 'data directory that `init` or `join` created (default: TRIPTYCH_DATA)' },
  role: { type: 'string', value: 'gateway|store', help: 'run only this role (default: both)' },
  workers: { type: 'string', value: 'n', help: 'change the number of workers, one for each core to use, and save it (1 to 64)' },
  advertise: { type: 'string', value: 'host', help: 'change the address at which other hosts reach this host, and save it' },
  gateway: { type: 'string', value: 'file', help: 'run only your own gateway application, such as dist/main.js' },
} as const;

export interface ServeFlags {
  /** Undefined if the deployment is configured only by environment variables. */
  readonly directory: string | undefined;
  /** Undefined to run all roles that the host has. */
  readonly role: Role | undefined;
  readonly advertise: string | undefined;
  readonly workers?: string | undefined;
  /** The program to run in place of the built-in gateway. */
  readonly application: string | undefined;
}

/** @throws UsageError */
export function readServeFlags(args: readonly string[], environment: Environment): ServeFlags {
  const { data = environment.TRIPTYCH_DATA || undefined, role: named, advertise, workers, gateway } = parse(args);
  const role = ROLES.find((known) => known === named);
  if (named !== undefined && role === undefined)
    throw new UsageError(`--role is ${JSON.stringify(named)}: expected gateway or store`);
  if (gateway !== undefined && role === 'store')
    throw new UsageError('--gateway runs only a gateway: run the store node in a second process, with --role store');
  if (hasCredential(environment)) {
    if (gateway === undefined || data !== undefined || (workers ?? '1') !== '1')
      throw new UsageError("an application's credential runs one replica: give --gateway, and neither --data nor --workers");
  } else if (data === undefined && !environment.TRIPTYCH_NODE_ID)
    throw new UsageError('--data <dir> is required: give the directory that `triptych init` or `triptych join` created');
  if (data === undefined && advertise !== undefined)
    throw new UsageError('--advertise needs --data: without a data directory, set TRIPTYCH_ADVERTISE instead');
  return {
    directory: data === undefined ? undefined : localPath(data, '--data'),
    role: gateway === undefined ? role : 'gateway',
    advertise,
    workers,
    application: gateway === undefined ? undefined : localPath(gateway, '--gateway'),
  };
}

function parse(args: readonly string[]): Partial<Record<keyof typeof SERVE_FLAGS, string>> {
  try {
    return parseArgs({ args: [...args], options: SERVE_FLAGS }).values;
  } catch (error) {
    const [reason] = (error as Error).message.split(/\.\s/);
    throw new UsageError(`${reason}: \`triptych serve --help\` lists the options`, { cause: error });
  }
}
