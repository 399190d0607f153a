/** Files as k6 and JMeter write them, and as people save them again. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, describe, expect, it } from 'vitest';
import { madeUpReport, MADE_UP_START } from '../testing/made-up-run.js';
import { readResults, type OtherRequest } from './load-results.js';
import { withOtherLoad } from './take-in.js';

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-results-'));
afterAll(() => rmSync(directory, { recursive: true }));
const read = (content: string | Buffer, name = 'results'): Promise<OtherRequest[]> => {
  const file = path.join(directory, name);
  writeFileSync(file, content);
  return readResults(file, () => true);
};
const START_MS = Date.parse('2026-12-24T18:00:00.500Z');
const TWO = [
  { startMs: START_MS, endMs: START_MS + 20, ok: true },
  { startMs: START_MS + 480, endMs: START_MS + 500, ok: false },
];

const point = (metric: string, time: string, tags: object) =>
  JSON.stringify({ metric, type: 'Point', data: { time, value: 20, tags } });
const K6_JSON = [
  JSON.stringify({ type: 'Metric', data: { name: 'http_req_duration', type: 'trend' }, metric: 'http_req_duration' }),
  point('http_req_duration', '2026-12-24T19:00:00.520+01:00', { expected_response: 'true', status: '200' }),
  point('http_req_waiting', '2026-12-24T18:00:00.520Z', {}),
  point('http_req_duration', '2026-12-24T18:00:01Z', { expected_response: 'false', status: '503' }),
].join('\n');
const K6_CSV = `metric_name,timestamp,metric_value,check,error,error_code,expected_response,group,method,name,proto,scenario,status
http_reqs,1798135200520,1,,,,true,,GET,x,HTTP/1.1,default,200
http_req_duration,1798135200520,20,,,,true,,GET,x,HTTP/1.1,default,200
http_req_duration,1798135201000,20,,,,false,,GET,x,HTTP/1.1,default,503
`;
const JTL = `timeStamp,elapsed,label,responseCode,responseMessage,threadName,dataType,success,failureMessage,bytes
1798135200500,20,list,200,OK,t 1-1,text,true,,1
1798135200980,20,list,503,"Service, ""unavailable""",t 1-1,text,false,"expected
200",1
`;

describe('results', () => {
  it.each<[string, string | Buffer, string?]>([
    ['k6 as JSON', K6_JSON],
    ['k6 as JSON, gzipped', gzipSync(K6_JSON), 'k6.json.gz'],
    ['k6 as CSV', K6_CSV],
    ['JMeter as CSV', JTL],
    ['JMeter in a code page', Buffer.from(JTL.replaceAll('Service', 'Dépôt'), 'latin1')],
    ['k6, redirected by PowerShell', Buffer.from(`\uFEFF${K6_JSON}`, 'utf16le')],
    ['JMeter, saved by a spreadsheet', `\uFEFF\r\n${JTL.replaceAll(/(?<!Service),/g, ';').replaceAll('\n', '\r\n')}`],
    [
      'JMeter, with dates',
      JTL.replace('1798135200500', '2026-12-24T18:00:00.500Z').replace('1798135200980', '2026-12-24T18:00:00.980Z'),
    ],
  ])('%s', async (_, content, name) => expect(await read(content, name)).toEqual(TWO));

  it.each<[string, string, RegExp]>([
    ['something else', 'a,b\n1,2\n', /results begins with "a,b": expected k6 output/],
    ['an empty file', '', /results begins with "": expected/],
    ['JMeter as XML', '<?xml version="1.0"?>', /results is XML: configure JMeter to save CSV/],
    ['JMeter without a duration', JTL.replace(',20,', ',,'), /results, line 2: the request has no valid time or duration/],
    ['damaged JSON', `${K6_JSON}\n{"metric":"http_req_duration","type":"Point"`, /results, line 5 is not valid JSON/],
  ])('%s is refused, with the place', async (_, content, message) => expect(read(content)).rejects.toThrow(message));
  it('that do not exist are refused', async () =>
    expect(readResults(path.join(directory, 'none'), () => true)).rejects.toThrow(/cannot read .*none: ENOENT/));
});

describe('a report takes them in', () => {
  const requests = Array.from({ length: 250 }, (_, index) => {
    const startMs = MADE_UP_START + index * 100;
    return { startMs, endMs: startMs + (index >= 100 && index < 140 ? 90 : 10), ok: index !== 120 };
  });
  it('as a line of the plots, and before, during and after the fault', () => {
    const report = withOtherLoad(madeUpReport(), 'k6.json', requests);
    expect(report.others).toEqual([
      {
        name: 'k6.json',
        parts: [
          { when: 'before the fault', requests: 100, failed: 0, p50Ms: 10, p99Ms: 10 },
          { when: 'during the fault', requests: 40, failed: 1, p50Ms: 90, p99Ms: 90 },
          { when: 'after the fault', requests: 60, failed: 0, p50Ms: 10, p99Ms: 10 },
        ],
      },
    ]);
    expect(report.series.at(-1)).toMatchObject({
      population: 'k6.json',
      windowS: 2,
      points: expect.toSatisfy((points: unknown[]) => points.length === 10),
    });
    expect(withOtherLoad(report, 'k6.json', requests)).toEqual(report);
  });
  it('but not requests of another time', () => {
    const report = madeUpReport();
    expect(
      withOtherLoad(
        report,
        'k6.json',
        requests.map((request) => ({ ...request, startMs: request.startMs - 3_600_000 })),
      ),
    ).toBe(report);
  });
});
