/** Decides which programs of a deployment receive the load. Gateways and existing applications may each serve other lists. */
import type { ProcessRecord } from '@app/cluster-admin';
import type { Output } from '@app/terminal';
import type { Access } from '../load/node-http.js';
import { urlOf } from './cluster-processes.js';
import { probeList } from './global-prefix.js';

/**
 * Omits the gateways and applications that lack the list. If all of them do, the gateways remain, so that `chooseList` can suggest
 * another name. Applications come last, because the drill reads the API description from the first process.
 * @param list the value of `--list`, without which only gateways are drilled
 */
export async function servingProcesses(
  processes: readonly ProcessRecord[],
  list: string | undefined,
  access: Access,
  output: Output,
): Promise<ProcessRecord[]> {
  const own = processes.filter(({ isEmbedded, replicaOf }) => !isEmbedded && !replicaOf);
  if (list === undefined || list === 'favorites') return own;
  const omissionOf = (process: ProcessRecord): Promise<string | null> =>
    probeList(urlOf(process), access, list).then(
      ({ status }) => (status === 404 || (status === 403 && process.replicaOf) ? `does not serve the list ${list}` : null),
      // An application need not serve HTTP. An unreachable gateway is reported later.
      () => (process.isEmbedded ? `does not respond at ${urlOf(process)}` : null),
    );
  const all = [
    ...own,
    ...processes.filter(({ isEmbedded, replicaOf }) => replicaOf && !isEmbedded),
    ...processes.filter(({ isEmbedded }) => isEmbedded),
  ];
  const omissions = await Promise.all(all.map(async (process) => (process.role === 'gateway' ? omissionOf(process) : null)));
  const first = all.find(({ role }, at) => role === 'gateway' && omissions[at] === null);
  for (const [at, { role, replicaOf }] of all.entries())
    if (role === 'gateway' && replicaOf !== first?.replicaOf) omissions[at] ??= `does not accept the tokens of ${first?.name}`;
  const serving = all.filter((_, at) => omissions[at] === null);
  for (const [at, omission] of omissions.entries())
    if (omission !== null) output.print(`the load omits ${all[at]!.name}, which ${omission}`);
  return serving.some(({ role }) => role === 'gateway') ? serving : own;
}
