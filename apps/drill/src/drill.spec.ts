import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { plainOutput } from '@app/terminal';
import { expect, it, onTestFinished } from 'vitest';
import type { DrillPorts } from './drill-ports.js';
import { runDrill } from './drill.js';
import type { TestedCluster } from './target/tested-cluster.js';
import { evidence } from './testing/made-up-run.js';

const CRASHING_GENERATOR = `process.on('message', ({ call, name }) =>
  name === 'run' ? process.exit(9) : process.send({ call, answer: { lists: 0, films: 0 } }));`;

it('abandons the script if the load generator crashes, because nothing watches the error rate any more', async () => {
  const build = mkdtempSync(path.join(tmpdir(), 'triptych-drill-'));
  onTestFinished(() => rmSync(build, { recursive: true }));
  mkdirSync(path.join(build, 'apps/drill'), { recursive: true });
  writeFileSync(path.join(build, 'apps/drill/generator.js'), CRASHING_GENERATOR);
  const { script, plan, zones } = evidence();
  const steps = [{ atS: 0, forS: 3_600, fault: { kind: 'load', factor: 1 } } as const];
  const tested = { kind: 'temporary', cluster: null, zones, access: {}, processes: [] } as unknown as TestedCluster;
  const ports = { build, output: plainOutput(() => {}), signal: new AbortController().signal } as DrillPorts;
  const running = runDrill({ ...script, steps, durationS: 3_600 }, { plan, peakPerS: null }, tested, {}, ports);
  await expect(running).rejects.toThrow('the load generator exited: code 9');
});
