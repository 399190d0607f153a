/** Checks before any load is sent that every step of a script can be started and undone. */
import { accessSync, constants, statSync } from 'node:fs';
import path from 'node:path';
import type { ClusterConnection, ProcessRecord } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';
import { affectedBy } from '../faults/fault-effects.js';
import { commandLineOf, valueOf } from '../faults/run-command.js';
import {
  type Command,
  commandsOf,
  type DrillScript,
  type Fault,
  type FaultOf,
  isOperatorFault,
  targetsCache,
} from './drill-script.js';

export interface ScriptTarget {
  /** Empty if the zones are unknown. */
  readonly zones: readonly string[];
  readonly processes: readonly ProcessRecord[];
  readonly cluster: Pick<ClusterConnection, 'dataDirectory'> | null;
}

/**
 * Returns the script with each zone name replaced by the deployment's name for that zone.
 * @throws CommandError that names the step
 */
export function checkScript(script: DrillScript, target: ScriptTarget): DrillScript {
  const steps = script.steps.map((step, index) => {
    try {
      return { ...step, fault: checkFault(step.fault, target) };
    } catch (error) {
      throw error instanceof CommandError ? new CommandError(`steps.${index}: ${error.message}`) : error;
    }
  });
  return { ...script, steps };
}

function checkFault(fault: Fault, { zones, processes, cluster }: ScriptTarget): Fault {
  if (fault.kind === 'load') return fault;
  for (const [field, command] of commandsOf(fault)) checkCommand(field, command);
  if (isOperatorFault(fault)) {
    const known = [...new Set([...zones, ...processes.flatMap(({ zone }) => zone ?? [])])];
    const named = fault.zone === undefined || known.length === 0 ? fault : { ...fault, zone: zoneNamed(fault.zone, known) };
    checkTarget(named, processes);
    return named;
  }
  if (fault.kind === 'service' && cluster === null)
    throw new CommandError('a service fault needs admin access to the gateways: add --context NAME or --data DIR');
  if (fault.kind !== 'service' && (cluster?.dataDirectory ?? null) === null) throw needsLocalCluster(`a "${fault.kind}" fault`);
  if (targetsCache(fault) && !['kill', 'stop', 'pause'].includes(fault.kind))
    throw new CommandError(`a "${fault.kind}" fault cannot target a cache: use kill, stop or pause`);
  if (affectedBy(fault, processes).length === 0) throw new CommandError(`${fault.target} has no gateway`);
  return fault;
}

function checkTarget(fault: FaultOf<'exec' | 'external'>, processes: readonly ProcessRecord[]): void {
  const { zone, target, expect = 'degraded' } = fault;
  if ((zone ?? target) === undefined && expect !== 'degraded')
    throw new CommandError(`"expect": "${expect}" needs a zone or a target`);
  if (target === undefined) return;
  const isRole = target === 'store' || target === 'gateway';
  if (isRole && zone === undefined) throw new CommandError(`the target "${target}" needs a zone`);
  if (isRole || affectedBy(fault, processes).length > 0) return;
  if (processes.length === 0) throw new CommandError('a target that names a process needs --context NAME or --data DIR');
  const names = processes.flatMap((one) => (one.zone !== null && one.zone === (zone ?? one.zone) ? one.name : []));
  throw new CommandError(`unknown target ${JSON.stringify(target)}: expected one of store, gateway, ${names.join(', ')}`);
}

export const needsLocalCluster = (what: string): CommandError =>
  new CommandError(
    `${what} needs a local cluster. To drill a production deployment, pass --script FILE with an "exec" or "external" step; see docs/drill/production.md`,
  );

/** Accepts `b` for `zone-b`, and the reverse. */
function zoneNamed(name: string, zones: readonly string[]): string {
  const short = (zone: string): string => zone.toLowerCase().replace(/^zone-/, '');
  const found = zones.includes(name) ? [name] : zones.filter((zone) => short(zone) === short(name));
  if (found.length === 1) return found[0]!;
  throw new CommandError(`unknown zone ${JSON.stringify(name)}: expected one of ${zones.join(', ')}`);
}

function checkCommand(field: string, command: Command): void {
  for (const argument of command)
    if (typeof argument !== 'string' && valueOf(argument) === '')
      throw new CommandError(`${field}: the environment variable ${argument.env} is not set`);
  const program = valueOf(command[0]!);
  const directories = program.includes('/') ? ['.'] : (process.env['PATH'] ?? '').split(path.delimiter);
  if (directories.some((directory) => isExecutable(path.resolve(directory, program)))) return;
  const name = commandLineOf(command.slice(0, 1));
  // The rest of a command line that was written as one string may contain secrets.
  if (/\s/.test(program)) throw new CommandError(`${field}: no such program; put each argument in its own string`);
  throw new CommandError(`${field}: ${name} is not ${program.includes('/') ? 'an executable file' : 'a program on the PATH'}`);
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}
