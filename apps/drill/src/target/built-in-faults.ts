import type { Environment } from '@app/environment';
import type { DrillOptions } from '../drill-options.js';
import { needsLocalCluster } from '../script/check-script.js';
import type { DrillScript, Fault } from '../script/drill-script.js';
import { isProduction, selectCluster } from './tested-cluster.js';

const PORTABLE: ReadonlySet<Fault['kind']> = new Set(['exec', 'external', 'service', 'load']);

/**
 * Rejects the named drills and the built-in faults before a production deployment is contacted.
 * @param script null for the named drills
 * @throws CommandError that says what to use instead
 */
export async function rejectBuiltInFaults(
  options: DrillOptions,
  script: DrillScript | null,
  environment: Environment,
): Promise<void> {
  if (options.peak || options.clean !== undefined || !isProduction(await selectCluster(options, { environment }))) return;
  if (script === null) throw needsLocalCluster(options.all ? '--all' : `the drill ${options.drills[0] ?? 'zone-kill'}`);
  const builtIn = script.steps.find(({ fault }) => !PORTABLE.has(fault.kind));
  if (builtIn !== undefined) throw needsLocalCluster(`steps.${script.steps.indexOf(builtIn)}: a "${builtIn.fault.kind}" fault`);
}
