/**
 * Drills the loss of a zone on three hosts with many workers each. TRIPTYCH_DRILL_WORKERS sets their number. The default is 8,
 * or 5 on fewer than four cores: the periodic checks of 24 workers nearly fill two slow cores, so requests time out before the fault.
 */
import { writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import { expect, it } from 'vitest';
import type { DrillReport } from '../../../apps/drill/src/report/drill-report.js';
import { lacks } from '../../support/capability.js';
import { whyNoNamespaces } from '../../support/hosts/host-network.js';
import { threeHosts } from '../../support/hosts/three-hosts.js';

const WORKERS = Number(process.env['TRIPTYCH_DRILL_WORKERS'] ?? (availableParallelism() < 4 ? 5 : 8));
/** The workers of the killed host restart on the cores that they share with all others. */
const RECOVER_S = 12 * WORKERS;
/** Requests may fail during the warm-up, while all workers run cold code. The goals apply after it. */
const LOAD = '--rate 20 --users 48 --list-size 2 --seed 3 --max-error-rate off'.split(' ');
/** The drill adds the guarantees. There is no goal for latency, because all workers share this machine's cores. */
const GOALS = ['device.failed', 'survivors.failed', 'faultyZone.servedShare'].map((figure) => ({
  drills: ['*'],
  figure,
  atMost: 0,
}));

/** Runs a host, kills all its processes at the first line on one pipe, and restarts it at the second. The other pipe confirms the kill. */
const KILLABLE_HOST = `
  mkfifo command killed
  setsid triptych serve --data data &
  read _ < command
  kill -s KILL -- -$!
  echo > killed
  read _ < command
  exec triptych serve --data data`;

it.skipIf(lacks('namespaces', whyNoNamespaces()))(`three hosts with ${WORKERS} workers each pass a zone-kill drill`, async () => {
  const { a, b, c, laptop, start, triptych, create } = await threeHosts();
  for (const host of [a, b, c]) {
    await create(host, WORKERS);
    if (host === b) b.start('sh', '-ec', KILLABLE_HOST);
    else start(host, 'serve');
  }
  await triptych(a, 'status', '--wait', '15m');
  await triptych(laptop, 'context', 'add', 'films', await triptych(a, 'invite', '--operator', 'ann'));
  const write = (name: string, text: string): string => (writeFileSync(path.join(laptop.directory, name), text), name);
  const films = Array.from({ length: 12 }, (_, index) => `Sequel ${index},1999\n`).join('');
  await triptych(laptop, 'catalog', 'import', write('films.csv', `title,year\n${films}`));

  const run = ['sh', '-c', `echo > ${b.directory}/command; read _ < ${b.directory}/killed`];
  const undo = ['sh', '-c', `echo > ${b.directory}/command`];
  // The host restarts only when the load ends, because a real host would not take the cores of the other zones.
  const steps = [{ atS: 30, forS: 15, fault: { kind: 'exec', zone: 'b', run, undo, recoverS: RECOVER_S } }];
  const script = write('script.json', JSON.stringify({ name: 'host-kill', warmUpS: 25, durationS: 45, steps }));
  const goals = write('goals.json', JSON.stringify({ goals: GOALS }));
  const drill = start(laptop, 'drill', '--context', 'films', '--script', script, '--slo', goals, ...LOAD, '--json');
  const { code, stdout, output } = await drill.ended;
  expect(stdout, output).not.toBe('');
  const { outcome, figures } = JSON.parse(stdout) as DrillReport;
  console.log(Object.entries(figures).flatMap(([name, value]) => (/^(device|survivors)\./.test(name) ? `${name} ${value}` : [])));
  expect([code, outcome], output.replace(stdout, '')).toEqual([0, 'passed']);
  expect(output).toContain(`${3 * WORKERS} store nodes`);
  await triptych(a, 'status', '--wait', '5m');
});
