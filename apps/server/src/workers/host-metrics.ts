/** The metrics ports of a host with several workers. Each serves the metrics and the health of all workers in one role. */
import type { Role } from '@app/host';
import { firstNotReadyReason, type MetricsPorts, MetricsText } from '@app/metrics';
import type { WorkerProcess } from './worker-process.js';

type Worker = Pick<WorkerProcess, 'number' | 'start' | 'ask' | 'restartCount'>;

export function hostMetrics(role: Role, workers: () => readonly Worker[]): Omit<MetricsPorts, 'log'> {
  return {
    async metrics() {
      const texts = (await askAll(workers(), `${role} metrics`)).flatMap(({ number, text }) => (text ? { number, text } : []));
      // An empty response would count as a successful scrape, so no alert would fire for this host.
      if (texts.length === 0) throw new Error('no worker responds');
      const restarts = workers().map(({ number, restartCount }) => [{ worker: String(number) }, restartCount] as const);
      const own = new MetricsText().counter(
        'triptych_worker_restarts_total',
        'Restarts of a worker after a crash or a hang.',
        restarts,
      );
      return mergedMetrics(texts) + String(own);
    },
    notReadyReason: () => notReadyReasonOf(role, workers(), 'obstacle'),
  };
}

/** Returns why the host fails `/health/ready?scope=pod`, which covers both roles, or null. */
export const podNotReadyReasonOf = (workersIn: (role: Role) => readonly Worker[]): Promise<string | null> =>
  firstNotReadyReason(
    (['store', 'gateway'] as const).map((role) => () => notReadyReasonOf(role, workersIn(role), 'pod obstacle')),
  );

const askAll = (
  workers: readonly Worker[],
  question: Parameters<Worker['ask']>[0],
): Promise<{ number: number; text: string | null | undefined }[]> =>
  Promise.all(workers.map(async (worker) => ({ number: worker.number, text: await worker.ask(question) })));

/** Any gateway can serve any request, whereas each store node holds rows that the host's other workers lack. */
async function notReadyReasonOf(
  role: Role,
  workers: readonly Worker[],
  what: 'obstacle' | 'pod obstacle',
): Promise<string | null> {
  const [all, spares] = await Promise.all([
    askAll(workers, `${role} ${what}`),
    role === 'store' ? sparesAmong(workers) : undefined,
  ]);
  const replies = all.filter(({ number }) => !spares?.includes(number));
  const unready = replies.filter(({ text }) => text !== null);
  const [first] = unready;
  if (first === undefined || (role === 'gateway' && unready.length < replies.length)) return null;
  return `worker ${first.number}: ${first.text ?? 'it does not respond'}`;
}

/**
 * Returns the numbers of the additional workers that are not members. A new worker can wait for hours while other hosts change their
 * workers. If such workers affected readiness, resizing all hosts at once would make almost every host unready.
 */
async function sparesAmong(workers: readonly Worker[]): Promise<number[]> {
  const reply = await workers.find(({ number }) => number === 1)?.ask('store members');
  if (!reply) return [];
  const members = JSON.parse(reply) as (string | undefined)[];
  return workers.flatMap(({ number, start }) => (number === 1 || members.includes(start.store?.TRIPTYCH_NODE_ID) ? [] : number));
}

/** Adds the label `worker` to every sample. The samples of a metric stay together, as the Prometheus text format requires. */
export function mergedMetrics(texts: readonly { readonly number: number; readonly text: string }[]): string {
  const families = new Map<string, { readonly head: Set<string>; readonly samples: string[] }>();
  for (const { number, text } of texts) {
    let name = '';
    for (const line of text.split('\n').filter((one) => one !== '')) {
      const isHead = line.startsWith('#');
      if (isHead) name = line.split(' ', 3)[2]!;
      const family = families.get(name) ?? { head: new Set<string>(), samples: [] };
      families.set(name, family);
      if (isHead) family.head.add(line);
      else family.samples.push(line.replace(/[{ ]/, (next) => `{worker="${number}"${next === '{' ? ',' : '} '}`));
    }
  }
  return [...families.values()].flatMap(({ head, samples }) => [...head, ...samples]).join('\n') + '\n';
}
