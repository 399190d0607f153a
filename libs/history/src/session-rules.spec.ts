import { describe, expect, it } from 'vitest';
import type { Operation } from './history.js';
import { checkSessions } from './session-rules.js';
import { each, read, write } from './testing/histories.js';

const rules = (...operations: Operation[]): string[] => [...new Set(checkSessions(operations).map(({ rule }) => rule))];
/** At SESSION, with a token that was honoured. */
const own = (...operations: Operation[]): Operation[] => each({ level: 'SESSION', keptToken: true }, ...operations);
const others = (...operations: Operation[]): Operation[] => each({ session: 'other' }, ...operations);

describe('a session sees its own writes', () => {
  it('its add, in the next read', () => {
    expect(rules(...own(write('add', 0, 1), read(1, 2, [])))).toEqual(['own-write-unseen']);
    expect(rules(...own(write('add', 0, 1), read(1, 2, ['x'])))).toEqual([]);
  });
  it('its remove', () => {
    expect(rules(...own(write('add', 0, 1), write('remove', 2, 3), read(4, 5, ['x'])))).toContain('own-write-unseen');
    expect(rules(...own(write('add', 0, 1), write('remove', 2, 3), read(4, 5, [])))).toEqual([]);
  });
  it('even at another level than the write', () => {
    expect(rules({ ...write('add', 0, 1), keptToken: true }, ...own(read(2, 3, [])))).toEqual(['own-write-unseen']);
    expect(rules(...own(write('add', 0, 1)), { ...read(2, 3, []), keptToken: true })).toEqual(['own-write-unseen']);
  });
  it('unless another session changed it meanwhile, or at any time if the write was below a quorum', () => {
    expect(rules(...own(write('add', 2, 3), read(6, 7, [])), ...others(write('remove', 4, 5)))).toEqual([]);
    expect(
      rules(
        { ...write('add', 2, 3, { level: 'ONE' }), keptToken: true },
        ...own(read(6, 7, [])),
        ...others(write('remove', 0, 1)),
      ),
    ).toEqual([]);
    expect(rules({ ...write('add', 2, 3), keptToken: true }, ...own(read(6, 7, [])), ...others(write('remove', 0, 1)))).toEqual([
      'own-write-unseen',
    ]);
  });
  it('a write that it already knew of is no excuse', () => {
    expect(rules(...own(write('remove', 0, 1), write('add', 2, 3), read(6, 7, [])))).toEqual(['own-write-unseen']);
    expect(rules(...own(write('remove', 0, 1, { outcome: 'unknown' }), write('add', 2, 3), read(6, 7, [])))).toEqual([]);
  });
  it('but not without a token, or if the answer could not honour it', () => {
    expect(rules(write('add', 0, 1), ...own(read(2, 3, [])))).toEqual([]);
    expect(rules(...own(write('add', 0, 1)), read(2, 3, [], { level: 'SESSION', keptToken: false }))).toEqual([]);
  });
  it('but other sessions may not', () =>
    expect(
      rules(...own(write('add', 0, 1)), ...each({ session: 'other', level: 'SESSION', keptToken: true }, read(2, 3, []))),
    ).toEqual([]));
});

describe('a session never goes back', () => {
  it('by losing a film that it saw, unless it was removed', () => {
    const [add, shown, gone] = [...others(write('add', 0, 9)), ...own(read(1, 2, ['x']), read(3, 4, []))];
    expect(rules(add!, shown!, gone!)).toEqual(['session-went-back']);
    expect(rules(add!, shown!, gone!, ...others(write('remove', 3, 5)))).toEqual([]);
  });
  it('an old remove explains it, since the first replica may have been stale', () => {
    expect(rules(...others(write('add', 0, 1), write('remove', 2, 3)), ...own(read(4, 5, ['x']), read(6, 7, [])))).toEqual([]);
  });
  it('by showing a removed film again, unless there is another add', () => {
    const history = [
      ...others(write('add', 0, 1), write('remove', 2, 3)),
      ...own(read(4, 5, ['x']), read(6, 7, []), read(8, 9, ['x'])),
    ];
    expect(rules(...history)).toEqual(['session-went-back']);
    expect(rules(...history, ...others(write('add', 1, 2)))).toEqual([]);
    expect(rules(...history, ...others(write('add', 10, 11)))).toEqual(['session-went-back']);
  });
  it('its own write from before both reads explains nothing', () => {
    const history = own(write('add', 0, 1), read(2, 3, ['x']), read(4, 5, []));
    expect(rules(...history)).toContain('session-went-back');
    expect(rules(...history, ...own(write('remove', 1, 2, { id: 'own-remove' })))).toContain('session-went-back');
  });
  it('each of two adds explains one change, in any order', () => {
    const adds = [...others(write('add', 0, 1, { outcome: 'unknown' })), ...own(write('add', 2, 3))];
    const removes = others(write('remove', 4, 5), write('remove', 6, 7));
    expect(
      rules(...adds, ...removes, ...own(read(3, 3.5, ['x']), read(8, 9, []), read(10, 11, ['x']), read(12, 13, []))),
    ).toEqual([]);
    expect(
      rules(
        ...adds,
        ...removes,
        ...own(read(3, 3.5, ['x']), read(8, 9, []), read(10, 11, ['x']), read(12, 13, []), read(14, 15, ['x'])),
      ),
    ).toEqual(['session-went-back']);
  });
});
