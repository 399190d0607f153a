/** test/system/rights checks every message against real hosts. */
import { expect, it } from 'vitest';
import { type ListRights, type Operation, PLATFORM_SYSTEM_ROWS } from '@app/contracts';
import { COMMIT, LIST, PREPARE } from '../core/codec/client-messages.js';
import { systemRowsIn } from '../core/row/system-rows.js';
import { checkRights } from './check-rights.js';

const callerWith = (rights: ListRights, systemRows = PLATFORM_SYSTEM_ROWS) => ({
  rights,
  replica: 'shop-1a2b',
  systemRowOf: systemRowsIn(systemRows),
});
const WRITER = callerWith({ read: [], write: ['favorites'] });

it('denies every system row that the node was not given', () => {
  const caller = callerWith({ read: [], write: ['cart'] }, []);
  for (const row of ['settings', 'erasures.1', 'declared-lists', 'list-declarations', 'followers.cart.shop']) {
    const request = { table: 'catalog', row, items: ['user-maps.cart.user.cart'] };
    expect(() => checkRights('store.get', request, callerWith(caller.rights))).not.toThrow();
    expect(() => checkRights('store.get', request, caller)).toThrow('may not read');
  }
});

it('denies a message that it does not know', () => {
  expect(() => checkRights('store.later', { table: 'favorites', row: 'ann' }, WRITER)).toThrow('may not send');
});

it('lets an application look up only its own declarations', () => {
  const get = (items: unknown) => () =>
    checkRights('store.get', { table: 'catalog', row: 'list-declarations', items }, callerWith({ read: [], write: ['cart'] }));
  const [own, other] = ['user-maps.cart.user.basket', 'user-maps.notes.user.cart'];
  expect(get([own])).not.toThrow();
  for (const items of [[other], [own, other], [], [[own]], own, null]) expect(get(items)).toThrow(/may not read|does not allow/);
});

it('lets an application read the record of limits, and only add to it for a list that it may write', () => {
  const key = { table: 'catalog', row: 'list-limits' };
  const caller = callerWith({ read: ['notes'], write: ['cart'] });
  const write = (item: string, operation: Operation) => () =>
    checkRights('store.prepare', PREPARE.encodeRequest({ ...key, item, operation }), caller);
  const add = { kind: 'add', value: new Uint8Array(0) } as const;
  expect(() => checkRights('store.list', LIST.encodeRequest({ ...key, limit: 9 }), caller)).not.toThrow();
  expect(write('user-maps.cart.user.3-ever', add)).not.toThrow();
  expect(write('user-maps.notes.user.3-ever', add)).toThrow('does not allow');
  expect(write('user-maps.cart.user.all-ever', { kind: 'remove' })).toThrow('may only register');
  expect(() => checkRights('store.commit', COMMIT.encodeRequest({ ...key, delta: new Uint8Array(1) }), caller)).toThrow(
    'may not write',
  );
});

it('lets a reader find the owners in its lists, and only a writer declare an index', () => {
  const caller = callerWith({ read: ['wishes'], write: ['cart'] });
  const send = (pattern: string, list: string) => () => checkRights(pattern, { table: 'user-sets', list }, caller);
  for (const allowed of [send('store.owners', 'wishes'), send('store.owners', 'cart'), send('store.declare-index', 'cart')])
    expect(allowed).not.toThrow();
  expect(send('store.owners', 'notes')).toThrow('does not allow it to read');
  expect(send('store.declare-index', 'wishes')).toThrow('does not allow it to write');
  for (const list of ['notes:cart', 'favorites']) expect(send('store.owners', list)).toThrow('must name a declared list');
});

it("lets a reader follow only its lists, and use only its own followers' progress", () => {
  const send = (pattern: string, payload: object) => () =>
    checkRights(pattern, payload, callerWith({ read: ['wishes'], write: [] }));
  const follow = (suffix: string) => send('store.journal', { table: 'user-sets', suffix, follower: 'sql', parts: [] });
  const progress = (row: string) => send('store.get', { table: 'catalog', row: `followers.${row}` });
  for (const allowed of [follow(':wishes'), follow('@wishes'), progress('wishes.shop')]) expect(allowed).not.toThrow();
  expect(send('store.journal', { table: 'favorites', suffix: '', follower: 'sql', parts: [] })).toThrow('does not allow');
  expect(follow(':notes')).toThrow('does not allow');
  for (const suffix of ['', 'wishes', ':notes:wishes']) expect(follow(suffix)).toThrow('must name a list');
  for (const row of ['wishes', 'wishes.other', 'notes.shop']) expect(progress(row)).toThrow('may not read');
});
