/** The admin calls that show, set and end the cluster's backup schedule. */
import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { ADMIN_API, type AdminRoute, adminRoute, callTo, type NewSchedule, type ScheduleReport } from '@app/admin-api';
import { SHORTEST_BACKUP_INTERVAL_MS, type StoreAgent, storesIn } from '@app/cluster-agent';
import { ID_PATTERN, TriptychError } from '@app/contracts';
import type { BackupProcess } from './backup-process.js';
import { lastRunIn, scheduleProblem } from './backup-runner.js';
import type { SharedHistories } from './shared-histories.js';

const PROBE_TIMEOUT_MS = 40_000;
const PING = callTo(ADMIN_API.cluster, { timeoutMs: 3_000 });

const ScheduleRequest = z.strictObject({
  to: z
    .string()
    .max(1_000)
    .regex(/^(?:\/|s3:\/\/)/, 'expected an absolute path, or s3://BUCKET/PREFIX'),
  everyMs: z.int().min(SHORTEST_BACKUP_INTERVAL_MS).multipleOf(1_000),
  keepMs: z.int().positive().multipleOf(1_000).nullable().default(null),
  bytesPerSecond: z.number().positive().default(16e6),
  key: z
    .string()
    .regex(/^[0-9a-f]{64}$/)
    .nullable()
    .default(null),
});

export function scheduleRoutes(
  agent: StoreAgent,
  process: Pick<BackupProcess, 'probe'>,
  histories: Pick<SharedHistories, 'isCopy'>,
): AdminRoute[] {
  return [
    adminRoute(ADMIN_API.backupSchedule, {
      description: 'Returns the `schedule` without its key, its `lastRun` and its `problem`. Each of them can be null.',
      handle: () => reportOf(agent),
    }),
    adminRoute(ADMIN_API.setBackupSchedule, {
      description:
        'Sets the backup schedule, once every running store node has checked the location. The body has `to`, `everyMs` and `keepMs`, ' +
        'and optionally `bytesPerSecond` and `key` (64 hexadecimal digits). Returns `{"unchecked": [...]}` with ' +
        'the store nodes that did not respond.',
      body: ScheduleRequest,
      async handle(schedule) {
        // The schema accepts null, because a store node of 0.4.0 may send it in a probe.
        if (schedule.keepMs === null)
          throw new TriptychError('REQUEST_INVALID', 'a schedule needs a retention: add keepMs, or --keep to the command');
        const unchecked = await checkLocation(agent, schedule);
        await agent.write({ 'backup-schedule': { ...schedule, sinceMs: agent.clock.wallMs() } });
        return { unchecked };
      },
    }),
    adminRoute(ADMIN_API.endBackupSchedule, {
      description: 'Ends the backup schedule, and deletes its key from the cluster state. The backup is kept. Returns `{}`.',
      handle: () => agent.write({ 'backup-schedule': null }).then(() => ({})),
    }),
    adminRoute(ADMIN_API.directoryOrigin, {
      access: 'store',
      description:
        'Returns `{"isCopy": ...}`, which is true if this node runs on a copied directory that the cluster has not accepted.',
      handle: () => ({ isCopy: histories.isCopy }),
    }),
    adminRoute(ADMIN_API.probeBackupLocation, {
      access: 'store',
      description: 'Checks that this node can use a location. Returns `{"failure": ...}`.',
      body: z.strictObject({ schedule: ScheduleRequest, id: z.uuid(), first: z.string().regex(ID_PATTERN) }),
      handle: async ({ schedule, id, first }) => ({
        failure: await process.probe({ ...schedule, sinceMs: 0 }, { id, first }, PROBE_TIMEOUT_MS),
      }),
    }),
  ];
}

function reportOf({ state, clock }: StoreAgent): ScheduleReport {
  const stored = state.get('backup-schedule');
  if (stored === undefined) return { schedule: null, lastRun: null, problem: null };
  const { key, ...schedule } = stored;
  const lastRun = lastRunIn(state);
  return {
    schedule: { ...schedule, isEncrypted: key !== null },
    lastRun,
    problem: scheduleProblem(stored, lastRun, clock.wallMs()),
  };
}

/**
 * Checks the location on this node, and then on the others (probe-location.ts in libs/data-tools/backup).
 * @returns the nodes that do not respond
 * @throws TriptychError REQUEST_INVALID with the reason of each node that cannot use the location
 */
async function checkLocation(agent: StoreAgent, schedule: NewSchedule): Promise<string[]> {
  const first = agent.options.name;
  const body = { schedule, id: randomUUID(), first };
  const probe = callTo(ADMIN_API.probeBackupLocation, { body, timeoutMs: PROBE_TIMEOUT_MS + 5_000 });
  const [unchecked, failures]: [string[], string[]] = [[], []];
  const check = async (name: string): Promise<void> => {
    const isUp = await agent.call(name, PING).then(
      () => true,
      () => false,
    );
    if (!isUp && name !== first) return void unchecked.push(name);
    const { failure } = await agent.call(name, probe).catch((error: Error) => ({ failure: error.message }));
    if (failure !== null) failures.push(`${name}: ${failure}`);
  };
  await check(first);
  if (failures.length === 0) await Promise.all(storesIn(agent.state).flatMap(({ name }) => (name === first ? [] : check(name))));
  if (failures.length === 0) return unchecked.sort();
  throw new TriptychError(
    'REQUEST_INVALID',
    `the schedule was not set, because a store node could not confirm its access to the location:\n${failures.sort().join('\n')}`,
  );
}
