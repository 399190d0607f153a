import { describe, expect, it } from 'vitest';
import { moved, settled, tabbed, wentBack, withChoice } from './focus.js';
import type { Direction } from './keys.js';
import { CONTINUE, FOUND, MY_LIST } from './rows.js';
import { filmFromId } from './tv-film.js';
import { buttonsOf, rowsOf, STARS, START, type TvModel } from './tv-model.js';

const many = (name: string, count: number) => Array.from({ length: count }, (_, index) => `${name}${index}`);

/** Two rows of ten films, of which four fit on the screen, below `list`. */
const tv = (...list: string[]): TvModel =>
  settled({
    ...START,
    columns: 4,
    home: {
      isPartial: false,
      rows: [
        { id: 'top', title: 'Top', films: many('t', 10) },
        { id: 'late', title: 'Late', films: [] },
        { id: 'drama', title: 'Drama', films: many('d', 10) },
      ],
    },
    list,
  });
const go = (model: TvModel, ...ways: Direction[]) => ways.reduce(moved, model);
const at = ({ area, row, film }: TvModel) => [area, row, film].join(' ');

describe('the arrow keys', () => {
  it('start at the first film there is, and leave out rows without films', () => {
    expect(at(settled(START))).toBe('films  ');
    expect(at(tv())).toBe('films top t0');
    expect(at(tv('x'))).toBe('films my-list x');
    expect(at(go(tv(), 'down'))).toBe('films drama d0');
    expect(at(go(tv(), 'down', 'down'))).toBe('films drama d0');
  });

  it('scroll a row only as far as needed, and go straight up and down on the screen', () => {
    const far = go(tv(), 'right', 'right', 'right', 'right', 'right');
    expect([far.film, far.scrolled]).toEqual(['t5', { top: 2 }]);
    expect(go(far, 'left').scrolled).toEqual({ top: 2 });
    // The fourth on the screen.
    expect(at(go(far, 'down'))).toBe('films drama d3');
    expect(at(go(far, 'down', 'up'))).toBe('films top t5');
    expect(at(go(far, 'end', 'right'))).toBe('films top t9');
    expect(at(go(far, 'start', 'left'))).toBe('films top t0');
    expect(at(go(tv(), 'page-right', 'page-right', 'page-left'))).toBe('films top t4');
  });

  it('go up from the first row to the buttons of the film, to the search, to the zones if they can be switched, and back', () => {
    const buttons = go(tv('x'), 'down', 'right', 'up', 'up');
    expect(at(buttons)).toBe('buttons my-list x');
    expect(go(buttons, ...Array<Direction>(9).fill('right')).button).toBe('star5');
    expect(at(go(buttons, 'up', 'right'))).toBe('search my-list x');
    const zones = go({ ...buttons, zoneCount: 3 }, 'up', 'right', 'right', 'right', 'right');
    expect([zones.area, zones.zone]).toEqual(['zones', 2]);
    expect(at(go(zones, 'left', 'left', 'left'))).toBe('search my-list x');
    expect(at(go(zones, 'down', 'down'))).toBe('films my-list x');
  });

  it('Back leads from the buttons to the film, then to the start of its row, then to the top', () => {
    const steps = [{ ...go(tv('x'), 'down', 'right', 'right'), area: 'buttons' as const }];
    for (let step = 0; step < 4; step++) steps.push(wentBack(steps.at(-1)!) as never);
    expect(steps.map(at)).toEqual(['buttons top t2', 'films top t2', 'films top t0', 'films my-list x', 'films my-list x']);
  });
});

describe('the choice', () => {
  it('follows its film when others are added, removed or moved, here or elsewhere', () => {
    const model = withChoice(tv('x', 'y', 'z'), MY_LIST, 'y');
    for (const list of [['new', 'x', 'y', 'z'], ['y'], ['z', 'y', 'x']]) {
      expect(at(settled({ ...model, list }))).toBe('films my-list y');
    }
  });

  it('goes to the film in its place when its own is removed elsewhere, and to the next row from an empty one', () => {
    const model = withChoice(tv('x', 'y', 'z'), MY_LIST, 'y');
    const after = (...list: string[]) => at(settled({ ...model, list }));
    expect([after('x', 'z'), after('x'), after()]).toEqual(['films my-list z', 'films my-list x', 'films top t0']);
  });

  it('stays with a film that is removed with its own button, so that it can be added again', () => {
    const model = { ...withChoice(tv('x', 'y', 'z'), MY_LIST, 'y'), area: 'buttons' as const };
    const removed = settled({ ...model, list: ['x', 'z'] });
    expect([at(removed), buttonsOf(removed)]).toEqual(['buttons my-list y', ['list', 'play', ...STARS]]);
    expect(at(go(removed, 'down'))).toBe('films my-list z');
  });

  it('does not move when a row appears above it', () => {
    const model = withChoice(tv('x'), 'top', 't3');
    const begun = settled({ ...model, positions: new Map([['b', 60]]), films: new Map([['b', filmFromId('b')]]) });
    expect([rowsOf(begun).map(({ id }) => id), at(begun)]).toEqual([[MY_LIST, CONTINUE, 'top', 'late', 'drama'], 'films top t3']);
  });
});

it('a search shows its films first and chooses the best, and no film before they arrive', () => {
  const searching = settled({ ...tv('x'), area: 'search', search: 'go', isByHand: true });
  const found = settled({ ...searching, found: ['god', 'gone'] });
  expect([rowsOf(found)[0], at(found), at(go(found, 'down', 'right'))]).toEqual([
    { id: FOUND, title: 'Results for “go”', films: ['god', 'gone'] },
    'search found god',
    'films found gone',
  ]);
  expect([at(searching), at(go(searching, 'down'))]).toEqual(['search found ', 'search found ']);
  expect(rowsOf({ ...searching, found: [] })[0]!.title).toBe('No films match “go”');
  expect([rowsOf(wentBack(found))[0]!.id, at(wentBack(found))]).toEqual([MY_LIST, 'films my-list x']);
  // Also from the films, in the end.
  const steps = [go(found, 'down', 'right')];
  for (let step = 0; step < 2; step++) steps.push(wentBack(steps.at(-1)!));
  expect([steps.map(at), steps.at(-1)!.search]).toEqual([['films found gone', 'films found god', 'films my-list x'], '']);
});

it('films of a list of two or more can be moved', () => {
  expect([tv('x'), tv('x', 'y'), withChoice(tv('x', 'y'), 'top', 't1')].map(buttonsOf)).toEqual([
    ['list', 'play', ...STARS],
    ['list', 'play', 'earlier', 'later', ...STARS],
    ['list', 'play', ...STARS],
  ]);
});

it('Tab and Shift+Tab go round all controls', () => {
  let model: TvModel = { ...tv('x'), zoneCount: 2 };
  const stops: string[] = [];
  for (let step = 0; step < 11; step++) {
    const next = tabbed(model, 1);
    expect(tabbed(next, -1).area).toBe(model.area);
    model = next;
    stops.push(model.area === 'buttons' ? model.button : model.area);
  }
  expect(stops).toEqual(['search', 'zones', 'zones', 'list', 'play', ...STARS, 'films']);
});
