import { mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { judgeGoals } from '../judge/slo.js';
import { evidence, madeUpReport, quietSamples, START_MS } from '../testing/made-up-run.js';
import { comparisonPage, comparisonsOf, linesOfComparison } from './comparison.js';
import { lastRuns, readReports, reportName, writeReport } from './report-files.js';
import { pageOf } from './report-page.js';
import { linesOf, linesOfAll } from './report-table.js';

const report = madeUpReport;
const broken = () =>
  report({
    samples: quietSamples().map((sample) =>
      sample.device === 'roaming' && sample.dueMs === START_MS + 11_000
        ? { ...sample, ok: false, endMs: sample.dueMs + 777 }
        : sample,
    ),
  });

describe('a report', () => {
  it('passes, fails, or is not measured', () => {
    expect(report().outcome).toBe('passed');
    expect(broken().outcome).toBe('failed');
    expect(report({ run: { claims: [] } }).outcome).toBe('not measured');
  });
  it('counts the operations that the guarantees cover, and is not checked if the mix has none', () => {
    const { plan } = evidence();
    const list = { name: 'wishlist', kind: 'set', body: '{}' } as const;
    expect(linesOf(report({ more: { plan: { ...plan, list } } }))).toContain(
      'guarantees: kept: no acknowledged add to wishlist was lost (checked 2 reads and 1 write of wishlist)',
    );
    const mix = { list: 0, add: 0, remove: 0, move: 0, home: 0, rate: 1 };
    const routes = { rate: { method: 'PUT', path: '/v1/users/{user}/ratings/{film}', okStatuses: [] } } as const;
    const samples = quietSamples().map((sample) => ({ ...sample, kind: 'route:rate' as const }));
    const unchecked = report({ samples, more: { plan: { ...plan, mix, routes } } });
    expect([unchecked.answers, unchecked.outcome]).toEqual([{ promises: 'not checked', service: 'good' }, 'not measured']);
    expect(linesOf(unchecked).join('\n')).toContain('not checked, because the mix has no operation on favorites');
  });
  it('does not pass a guarantee for which the run had no operations', () => {
    const one = report();
    const lineOf = (name: string) =>
      linesOf(one)
        .filter((line) => line.startsWith(`promises.${name}`))
        .join();
    for (const name of ['updatesLost', 'lateWrites', 'notLinearizable', 'removedReturned']) {
      expect(lineOf(name)).toMatch(/^\S+ +- +not checked/);
      expect(one.goals.map(({ figure }) => figure)).not.toContain(`promises.${name}`);
    }
    expect(lineOf('addsLost')).toContain('pass');
    expect(pageOf([one])).toContain('not checked');
  });
  it('answers two questions: a late generator leaves open how well the cluster served, but not whether it kept its promises', () => {
    expect(report().answers).toEqual({ promises: 'kept', service: 'good' });
    expect(broken().answers).toEqual({ promises: 'kept', service: 'bad' });
    expect(report({ run: { claims: [] } }).answers).toEqual({ promises: 'not checked', service: 'not measured' });
    const late = report({
      samples: quietSamples(({ dueMs }) => (dueMs === START_MS + 11_000 ? 500 : 4)),
      run: { stalls: [{ fromMs: START_MS + 11_000, toMs: START_MS + 11_400 }] },
    });
    expect(late).toMatchObject({ answers: { promises: 'kept', service: 'not measured' }, outcome: 'not measured' });
    expect(linesOf(late)).toEqual(
      expect.arrayContaining([
        expect.stringMatching(/^device\.slowestMs\s+100 to 500\s+<= 300\s+not measured$/),
        expect.stringMatching(
          /^service: not measured, because the load generator stalled during 2\.\d% of the run, which makes device\.slowestMs inconclusive/,
        ),
      ]),
    );
  });
  it('fails when a promise was broken, even if the rest was not measured', () => {
    expect(report({ run: { claims: [] }, more: { lists: [{ user: 'ann', films: [['x'], [], ['x']] }] } }).outcome).toBe('failed');
  });
});

describe('the page', () => {
  it('is self-contained, supports light and dark, and shows figures, goals, environment and the command that repeats the run', () => {
    const page = pageOf([broken()]);
    expect(page).not.toMatch(/https?:\/\/|<link|@import|src=/);
    expect(page).toContain('prefers-color-scheme:dark');
    expect(page.match(/<svg/g)).toHaveLength(4);
    expect(page.match(/class="band fault"/g)).toHaveLength(4);
    for (const text of [
      'device.slowestMs</td><td class="n">777',
      'MISSED',
      'Tested release: 0.2.0-8aafa1c. Release of the drill: 0.3.0-abc1234.',
      'some &#60;cpu&#62;',
      'npx triptych drill zone-kill --seed 1',
      'kill</td><td class="n">10.0 s',
    ])
      expect(page).toContain(text);
  });
  it('opens with a paragraph, explains its goals, and says why one was not measured although another was missed', () => {
    const missed = broken();
    const goal = { drills: ['*'], except: [], figure: 'cache.hitRateDrop', atMost: 0 };
    const violations = [{ rule: 'wrong-response', what: '<script>', operations: [] }] as const;
    const page = pageOf([
      { ...missed, violations, goals: [...missed.goals, ...judgeGoals('zone-kill', missed.figures, [goal])] },
    ]);
    expect(page).toMatch(
      /<\/h2>\n<p class="summary">Failed\. The drill zone-kill sent 400 requests per second from 1 test user to 3 zones/,
    );
    for (const text of [
      'Devices that fail over saw 1 of 3600 requests fail, and waited at most 777 ms.',
      'The run had no removals, linearizable reads, or abandoned writes to check.',
      'not measured, because this run does not measure cache.hitRateDrop',
      'Clients that use one healthy zone: the duration of the longest series of consecutive failures.',
      '<td>&#60;script&#62;</td>',
    ])
      expect(page).toContain(text);
  });
  it('starts with a summary when there are several drills', () => {
    const page = pageOf([report(), { ...broken(), drill: 'node-kill' }]);
    expect(page).toContain('<a href="#node-kill">');
    expect(page.match(/<svg/g)).toHaveLength(8);
  });
});

it('the terminal shows goals and outcome as rows', () => {
  const lines = linesOf(broken());
  expect(lines).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/^device\.slowestMs\s+777\s+<= 300\s+MISSED$/),
      expect.stringMatching(/^device\.failed\s+1\s+<= 0\s+MISSED$/),
      'zone-kill: failed',
    ]),
  );
  const all = linesOfAll([report(), broken()]);
  expect(all).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/^zone-kill\s+device\.failed\s+0\s+<= 0\s+pass$/),
      expect.stringMatching(/^zone-kill\s+failed\s+kept\s+bad\s+\d+\/\d+$/),
    ]),
  );
});

describe('report files', () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-reports-'));
  afterAll(() => rmSync(directory, { recursive: true }));
  const write = (at: string, content: ReturnType<typeof report>) =>
    writeReport(directory, { name: reportName('zone-kill', new Date(at)), latest: 'zone-kill' }, content, pageOf([content]));

  it('keep every run, and the newest under a name of its own', () => {
    expect(() => lastRuns(directory, 2)).toThrow('has reports of 0 runs, but this command needs 2');
    const first = write('2026-12-24T18:00:00Z', report());
    const second = write('2026-12-24T18:00:01Z', broken());
    utimesSync(first.replace('.html', '.json'), 1, 1);
    expect(readdirSync(directory).toSorted()).toEqual([
      'zone-kill-20261224-180000.html',
      'zone-kill-20261224-180000.json',
      'zone-kill-20261224-180001.html',
      'zone-kill-20261224-180001.json',
      'zone-kill.html',
      'zone-kill.json',
    ]);
    expect(readReports(path.join(directory, 'zone-kill.json'))).toEqual(readReports(second));
    expect(lastRuns(directory, 2).map((file) => path.basename(file))).toEqual([
      'zone-kill-20261224-180000.json',
      'zone-kill-20261224-180001.json',
    ]);
  });
  it('that are no reports are refused by name', () => {
    writeFileSync(path.join(directory, 'other.json'), '{"a": 1}');
    expect(() => readReports(path.join(directory, 'other.json'))).toThrow(/other\.json is not a drill report/);
    expect(() => readReports(path.join(directory, 'none.html'))).toThrow(/cannot read .*none\.json/);
  });
  it('are compared figure by figure, after the conditions that differ', () => {
    const [older, newer] = lastRuns(directory, 2).map(readReports);
    const faster = newer!.map((one) => ({ ...one, load: { ...one.load, ratePerS: 800 } }));
    const comparisons = comparisonsOf(older!, faster);
    const lines = linesOfComparison(comparisons[0]!);
    expect(lines).toEqual(
      expect.arrayContaining([
        expect.stringMatching(/^requests per second\s+400\s+800$/),
        expect.stringMatching(/^outcome\s+passed\s+failed$/),
        expect.stringMatching(/^device\.slowestMs\s+4\s+777\s+194\.25$/),
      ]),
    );
    expect(lines.join()).not.toMatch(/seed/);
    expect(comparisonPage(comparisons).match(/<svg/g)).toHaveLength(8);
  });
  it('of several drills are compared drill by drill', () => {
    const [one] = readReports(path.join(directory, 'zone-kill.json'));
    const other = { ...one!, drill: 'node-kill' };
    expect(comparisonsOf([one!, other], [other]).map(({ drill }) => drill)).toEqual(['node-kill']);
  });
});
