/** Finds the applications of 0.4.0 that have lists with limits. They ignore the record of limits, and delete by their own rules. */
import { ADMIN_API, callTo } from '@app/admin-api';
import type { ClusterConnection, ProcessRecord, StatusReport, Survey } from '@app/cluster-admin';
import { LIST_DECLARATIONS, mayUseList } from '@app/contracts';
import { isLimited, limitsOfDeclaration } from '@app/retention';

const TIMEOUT_MS = 2_000;

interface LimitedList {
  readonly storedAs: string;
  readonly name: string;
}

/** Returns a problem for one process of each such application. Sends no request unless an application runs 0.4.0. */
export async function earlierApplications(
  cluster: Pick<ClusterConnection, 'admin'>,
  { record, gateways }: Pick<Survey, 'record' | 'gateways'>,
): Promise<NonNullable<StatusReport['problems']>> {
  const byApplication = new Map(
    record.processes.flatMap((process) => {
      const report = gateways.get(process.name);
      const name = process.replicaOf ?? report?.application ?? (report?.isEmbedded ? 'the unnamed application' : null);
      return report === undefined || report.declaredLimits || name === null ? [] : [[name, process] as const];
    }),
  );
  if (byApplication.size === 0) return [];
  const limited = await limitedLists(cluster, record.processes);
  const problems = Array.from(byApplication, async ([application, process]) => {
    const rights = record.credentials?.find(({ id }) => id === process.credentialId);
    const report = await cluster.admin(process, callTo(ADMIN_API.services, { timeoutMs: TIMEOUT_MS })).catch(() => null);
    const names = limited
      ?.filter(({ storedAs }) => rights === undefined || mayUseList(rights, 'write', storedAs))
      .map(({ name }) => name)
      .filter((name) => !Array.isArray(report?.services) || report.services.some((one) => one?.service === name));
    if (names?.length === 0) return [];
    const lists = names === undefined ? 'any lists with limits that it has' : [...new Set(names)].sort().join(', ');
    const detail = `${application} runs 0.4.0 or earlier, which can delete items within the limits of ${lists}: upgrade it first`;
    return { process: process.name, kind: 'limit', detail };
  });
  return (await Promise.all(problems)).flat();
}

/** Returns null if the declarations cannot be read, as on Cassandra or without the role admin. */
async function limitedLists(
  cluster: Pick<ClusterConnection, 'admin'>,
  processes: readonly ProcessRecord[],
): Promise<LimitedList[] | null> {
  const call = callTo(ADMIN_API.row, { parameters: LIST_DECLARATIONS, timeoutMs: TIMEOUT_MS });
  const stores = processes.filter(({ role }) => role === 'store');
  const rows = (await Promise.all(stores.map((store) => cluster.admin(store, call).catch(() => null)))).filter(
    (row) => row !== null,
  );
  if (rows.length === 0 || rows.some(({ items, itemCount }) => items.length < itemCount)) return null;
  return rows
    .flatMap(({ items }) => items)
    .filter(({ versions }) => versions.some(({ value }) => isLimited(limitsOfDeclaration({ value: Buffer.from(value ?? '') }))))
    .map(({ item }) => {
      const [, storedAs = '', , name = ''] = item.split('.');
      return { storedAs, name };
    });
}
