import { describe, expect, it } from 'vitest';
import { readScript } from './drill-script.js';
import { BRIEF_TIMES, DEFAULT_TIMES, DRILL_NAMES, isRegionDrill, namedDrill } from './named-drills.js';

const SCRIPT = { name: 'mine', durationS: 30, steps: [{ atS: 10, forS: 8, fault: { kind: 'kill', target: 'zone-b' } }] };
const reading = (over: object) => () => readScript(Buffer.from(JSON.stringify({ ...SCRIPT, ...over })), 'mine.json');
const step = (fault: object, more: object = {}): object => ({ steps: [{ atS: 10, forS: 8, fault, ...more }] });

describe('a script', () => {
  it('gets default values', () => {
    expect(reading(step({ kind: 'cut', target: 'b1' }))()).toEqual({
      name: 'mine',
      about: '',
      warmUpS: 3,
      durationS: 30,
      steps: [{ atS: 10, forS: 8, fault: { kind: 'cut', target: 'b1', way: 'both' } }],
    });
  });
  it.each<[over: object, message: RegExp]>([
    [{ name: 'Mine!' }, /^mine\.json: name: expected lowercase letters/],
    [{ steps: [] }, /^mine\.json: steps: /],
    [step({ kind: 'explode', target: 'zone-b' }), /^mine\.json: steps\.0\.fault\.kind: /],
    [step({ kind: 'kill', target: 'zone b' }), /^mine\.json: steps\.0\.fault\.target: expected the name of a zone/],
    [step({ kind: 'slow', target: 'zone-b' }), /steps\.0\.fault\.delayMs/],
    [step({ kind: 'lossy', target: 'zone-b', loss: 2 }), /steps\.0\.fault\.loss/],
    [step({ kind: 'kill', target: 'zone-b' }, { forS: 25 }), /steps\.0: ends at 35 s, after the run/],
    [step({ kind: 'kill', target: 'zone-b' }, { atS: 3 }), /steps: the first step begins at 3 s/],
    [{ durationMs: 1 }, /durationMs/],
  ])('with a mistake is refused, with its place: %o', (over, message) => expect(reading(over)).toThrow(message));
  it('that is not JSON is refused, with the line', () =>
    expect(() => readScript(Buffer.from('{\n  // mine\n}'), 'x.json')).toThrow(
      /^x\.json is not valid JSON: .* \(line 2 column 3\)/,
    ));

  it('may be as Windows saves it, with a byte order mark or in UTF-16', () => {
    const text = `\ufeff${JSON.stringify(SCRIPT, null, 2).replaceAll('\n', '\r\n')}`;
    expect(readScript(Buffer.from(text), 'x.json').name).toBe(SCRIPT.name);
    expect(readScript(Buffer.from(text, 'utf16le'), 'x.json').name).toBe(SCRIPT.name);
  });
});

describe('the named drills', () => {
  it.each(DRILL_NAMES)('%s is a valid script', (name) => {
    for (const times of [DEFAULT_TIMES, BRIEF_TIMES]) {
      const script = namedDrill(name, { zone: 'zone-b', node: 'b1', gateway: 'gateway-b', cache: 'cache-b' }, times);
      expect(readScript(Buffer.from(JSON.stringify(script)), name)).toEqual(script);
    }
  });
  it('take less than eight minutes in total when brief', () => {
    const seconds = DRILL_NAMES.filter((name) => !isRegionDrill(name)).map(
      (name) => namedDrill(name, { zone: 'b', node: 'b1', gateway: 'g', cache: 'c' }, BRIEF_TIMES).durationS,
    );
    expect(seconds.reduce((sum, each) => sum + each, 0)).toBeLessThan(8 * 60);
  });
});
