import { describe, expect, it } from 'vitest';
import { answer, lost, problem, ScriptedGateways } from '../../../libs/client/src/testing/scripted-gateways.js';
import type { PendingEdit } from './shown-list.js';
import { EditSender } from './edit-sender.js';

/** A TV, and a list at gateways that can be out of reach. */
function scene(...films: string[]) {
  const list = new Set(films);
  const gateways = new ScriptedGateways(({ method, path }) => {
    const film = path.split('/').at(-1)!;
    if (method === 'PATCH' && !list.has(film)) return problem(404, 'ITEM_NOT_FOUND');
    if (method === 'PUT') list.add(film);
    if (method === 'DELETE') list.delete(film);
    return method === 'DELETE' ? answer(204, '') : answer(200, { filmId: film });
  });
  const online = gateways.reply;
  const ends: string[] = [];
  const sender = new EditSender(
    gateways.client.favorites,
    (delayMs, task) => void gateways.clock.after(delayMs, task),
    ({ id }, state, error) => {
      ends.push(`${id} ${state}${error === null ? '' : `: ${error.message}`}`);
    },
  );
  const edit = (id: number, type: PendingEdit['type'], film = 'x', to: PendingEdit['to'] = 'first') =>
    sender.send({ id, film, type, to });
  const setReachable = (isReachable: boolean) => void (gateways.reply = isReachable ? online : () => lost);
  return { gateways, list, ends, edit, setReachable };
}

describe('an edit', () => {
  it('is repeated until a gateway answers', async () => {
    const { gateways, list, ends, edit, setReachable } = scene();
    setReachable(false);
    edit(1, 'add');
    await gateways.advance(25_000);
    setReachable(true);
    await gateways.advance(10_000);
    expect([[...list], ends]).toEqual([['x'], ['1 unsure', '1 unsure', '1 done']]);
  });

  it.each<[PendingEdit['type'], PendingEdit['type'], string[], string[]]>([
    ['add', 'remove', [], []],
    ['remove', 'add', ['x'], ['x']],
  ])('that failed is not repeated after a later one: %s, then %s', async (first, second, before, after) => {
    const { gateways, list, ends, edit, setReachable } = scene(...before);
    setReachable(false);
    edit(1, first);
    await gateways.advance(4_000);
    edit(2, second);
    await gateways.advance(6_200);
    setReachable(true);
    await gateways.advance(30_000);
    expect([[...list], ends]).toEqual([after, ['1 unsure', '2 done', '1 refused']]);
  });

  it('is still repeated after a later move of its film, but an earlier move is not', async () => {
    const { gateways, list, ends, edit, setReachable } = scene('y');
    setReachable(false);
    edit(1, 'add');
    edit(2, 'move');
    edit(3, 'move', 'y', { before: 'a' });
    edit(4, 'move', 'y', { before: 'b' });
    await gateways.advance(10_500);
    setReachable(true);
    await gateways.advance(30_000);
    expect([...list]).toEqual(['y', 'x']);
    expect(ends).toEqual(expect.arrayContaining(['1 done', '3 refused', '4 done']));
  });

  it('of unknown outcome is continued as the same operation, whatever came after it', async () => {
    const { gateways, edit, setReachable } = scene();
    gateways.reply = () => problem(504, 'STORE_WRITE_TIMEOUT', { 'retry-token': 'r1' });
    edit(1, 'add');
    await gateways.advance(5_000);
    edit(2, 'remove');
    await gateways.advance(5_010);
    setReachable(true);
    const { length } = gateways.sent;
    await gateways.advance(10_000);
    expect(gateways.sent.slice(length).map(({ request: { method } }) => method)).toEqual(['DELETE', 'PUT']);
    expect(gateways.sent.at(-1)!.request.headers).toMatchObject({ 'retry-token': 'r1' });
  });

  it('that is refused says why', async () => {
    const { gateways, ends, edit } = scene();
    gateways.reply = () => problem(409, 'LIST_FULL');
    edit(1, 'add');
    await gateways.advance(10);
    expect(ends).toEqual(['1 refused: LIST_FULL: because']);
  });
});
