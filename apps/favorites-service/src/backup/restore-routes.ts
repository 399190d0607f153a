/**
 * The admin calls with which `triptych restore` stops and resumes the serving of lists (restore-cluster.ts in libs/data-tools/backup).
 *
 * A cluster whose store nodes wait for lost disks also counts as awaiting a restore. Beginning or canceling that restore accepts the loss.
 */
import { z } from 'zod';
import { ADMIN_API, type AdminRoute, adminRoute, callTo, type RestoreState } from '@app/admin-api';
import type { StoreAgent } from '@app/cluster-agent';
import { TriptychError } from '@app/contracts';

const APPLY_TIMEOUT_MS = 5_000;
const READ_STATE = callTo(ADMIN_API.storeState, { timeoutMs: 2_000 });

type Agent = Pick<StoreAgent, 'state' | 'tokenSecrets' | 'untilApplied' | 'write' | 'processes' | 'call'>;

const point = z.string().min(1).max(200);
const RestoreChange = z.discriminatedUnion('state', [
  z.strictObject({ state: z.literal('awaited') }),
  z.strictObject({ state: z.literal('running'), point }),
  z.strictObject({
    state: z.literal('done'),
    point: point.optional(),
    secrets: z
      .array(z.string().regex(/^[0-9a-f]{64}$/))
      .max(100)
      .optional(),
  }),
]);

export function restoreRoutes(agent: Agent): AdminRoute[] {
  const change = adminRoute(ADMIN_API.changeRestore, {
    description:
      'Changes the state of the restore. The cluster serves no lists while `state` is `awaited` or `running`. Once it is ' +
      '`running`, only a request with the same `point` is accepted. With `done`, `secrets` are added to the keys that verify ' +
      'session tokens. Any change accepts the loss of the disks that store nodes are waiting for. Returns `{"pending": [...]}` with the processes that have not applied the change.',
    body: RestoreChange,
    handle: async (request) => {
      const { secrets = [], ...restore } = request as RestoreState & { readonly secrets?: readonly string[] };
      const emptied = await emptiedDirectories(agent);
      checkChange(agent.state.get('restore'), restore);
      const added = secrets.length > 0 && { 'token-secrets': [...new Set([...agent.tokenSecrets(), ...secrets])] };
      await agent.write({ ...added, ...(emptied.length > 0 && { 'accepted-loss': emptied }), restore });
      return { pending: await agent.untilApplied(APPLY_TIMEOUT_MS) };
    },
  });
  return [
    adminRoute(ADMIN_API.restore, {
      description:
        'Returns the `state` of the restore into this cluster (`awaited`, `running`, `done`, or null if there was none), and ' +
        'the `point` that identifies its backup and time. The state is also `awaited` while a store node reports the problem `lost-store`.',
      async handle() {
        const restore = agent.state.get('restore');
        const isLost = restore?.state !== 'running' && (await emptiedDirectories(agent)).length > 0;
        return isLost ? { state: 'awaited' as const } : (restore ?? { state: null });
      },
    }),
    change,
    adminRoute(ADMIN_API.tokenSecrets, {
      access: 'write',
      // A continuous backup calls this route repeatedly, which would fill the audit log.
      isAudited: false,
      description:
        'Returns `{"secrets": [...]}` with the keys of session tokens, which a backup includes. Requires the admin role.',
      handle: () => ({ secrets: agent.tokenSecrets() }),
    }),
  ];
}

/** Returns the ids of the empty directories whose nodes wait for lost disks. */
async function emptiedDirectories(agent: Agent): Promise<string[]> {
  const stores = agent.processes().filter(({ role }) => role === 'store');
  const responses = await Promise.all(stores.map(({ name }) => agent.call(name, READ_STATE).catch(() => [])));
  const reports = responses.flat();
  const lost = reports.filter(({ problems }) => problems?.some(({ kind }) => kind === 'lost-store'));
  // A node reports the problem only a few seconds after its start.
  const starting = lost.length === 0 ? [] : reports.filter(({ store }) => store?.witness.standing === 'unknown');
  return [...new Set([...lost, ...starting])].flatMap(({ store }) => store?.witness.directory?.id ?? []);
}

/** Rejects any change that would mix two restores, or serve the lists of an incomplete restore. */
function checkChange(current: RestoreState | undefined, next: RestoreState): void {
  if (current?.state === 'running' && next.point !== current.point)
    throw new TriptychError(
      'REQUEST_CONFLICT',
      `the cluster has part of the lists of ${current.point}: to complete that restore, use the same --from and pass ` +
        'this time to --at. Otherwise, deploy a new cluster',
      {},
      { reasonCode: 'restore-in-progress' },
    );
  if (next.state === 'running' && current?.state !== 'awaited' && current?.state !== 'running')
    throw new TriptychError(
      'REQUEST_CONFLICT',
      'the cluster no longer waits for a restore: it was cancelled, or has completed',
      {},
      { reasonCode: 'restore-not-pending' },
    );
}
