import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { AUDIT_ENTRIES_MAX, ClusterState } from './cluster-state.js';
import { change, type StateChanges } from './state-keys.js';

const DAY_MS = 86_400_000;
const at = (nowMs: number) => ({ wallMs: () => nowMs });
const copyAt = (nowMs: number) => new ClusterState({}, at(nowMs));
const pull = (to: ClusterState, from: ClusterState) => to.merge(from.entriesFor('store'));

it('copies converge after any writes, merges and clock skews, and a write supersedes what its writer has seen', async () => {
  const copy = fc.nat(2);
  const step = fc.record({ kind: fc.constantFrom('set', 'delete', 'default', 'pull'), on: copy, from: copy, value: fc.nat(9) });
  const skews = fc.array(fc.constantFrom(0, 1, 5 * DAY_MS), { minLength: 3, maxLength: 3 });
  await fc.assert(
    fc.property(skews, fc.array(step, { maxLength: 30 }), (skewsMs, steps) => {
      const copies = skewsMs.map((skewMs) => copyAt(1_000 + skewMs));
      for (const { kind, on, from, value } of steps) {
        const [state, secrets] = [copies[on]!, [String(value)]];
        if (kind === 'pull') pull(state, copies[from]!);
        else if (kind === 'default') state.setDefault('token-secrets', secrets);
        else state.set({ 'token-secrets': kind === 'set' ? secrets : null });
        if (kind === 'set') expect(state.get('token-secrets')).toEqual(secrets);
        if (kind === 'delete') expect(state.get('token-secrets')).toBeUndefined();
      }
      for (const to of copies) for (const from of copies) pull(to, from);
      expect(new Set(copies.map((state) => state.digestFor('store'))).size).toBe(1);
      expect(new Set(copies.map((state) => String(state.get('token-secrets')))).size).toBe(1);
    }),
  );
});

it('the earliest default wins, and any write replaces it', () => {
  const [early, late] = [copyAt(1_000), copyAt(2_000)];
  early.setDefault('token-secrets', ['early']);
  late.setDefault('token-secrets', ['late']);
  pull(late, early);
  expect(late.get('token-secrets')).toEqual(['early']);
  const behind = copyAt(5);
  behind.set({ 'token-secrets': ['written'] });
  pull(late, behind);
  expect(late.get('token-secrets')).toEqual(['written']);
});

it("a gateway's copy has the digest that store nodes expect, and none of their secrets", () => {
  const [store, gateway] = [copyAt(1), copyAt(1)];
  store.set({
    authorities: [{ certificate: 'public', key: 'private' }],
    ...change('operator/ann', { role: 'admin', key: 'k', id: '1' }),
  });
  gateway.merge(store.entriesFor('gateway'));
  expect(gateway.digestFor('gateway')).toBe(store.digestFor('gateway'));
  expect(JSON.stringify(gateway.entriesFor('store'))).not.toMatch(/private|ann/);
});

it('keeps only the latest audit entries, and forgets old invitations but no revocation', () => {
  const state = copyAt(0);
  const entry = { at: '', by: '', via: '', call: '', outcome: 'done' } as const;
  const entries = Array.from({ length: AUDIT_ENTRIES_MAX + 5 }, (_, i) => [`audit/${10_000 + i}`, entry]);
  state.set(Object.fromEntries(entries) as StateChanges);
  state.set(change('invitation/1', { grant: { for: 'host' }, by: '', issuer: '', expiresAtMs: DAY_MS }));
  state.set(change('removed/k', { name: 'a1', role: 'store' }));
  expect([state.list('audit').length, state.list('audit')[0]![0]]).toEqual([AUDIT_ENTRIES_MAX, '10005']);
  const later = copyAt(32 * DAY_MS);
  pull(later, state);
  expect([state, later].map((one) => [one.list('invitation').length, one.list('removed').length])).toEqual([
    [1, 1],
    [0, 1],
  ]);
});

it('applies a change that it cannot save, and saves it later', async () => {
  const saved: unknown[] = [];
  let isFull = true;
  const state = new ClusterState({}, at(1), (entries) => {
    if (isFull) throw new Error('the disk is full');
    saved.push(entries);
  });
  state.set({ variables: {} });
  expect([state.get('variables'), await state.saved()]).toEqual([{}, 'the disk is full']);
  isFull = false;
  state.save();
  expect([await state.saved(), saved]).toEqual([null, [state.entriesFor('store')]]);
});

it('writes once for all changes made during a write, and reports a change as saved only after a write that includes it', async () => {
  const writes: { keys: string[]; end: () => void }[] = [];
  const state = new ClusterState({}, at(1), (entries) => new Promise((end) => writes.push({ keys: Object.keys(entries), end })));
  state.set({ variables: {} });
  await vi.waitFor(() => expect(writes).toHaveLength(1));
  const first = state.saved();
  state.set({ 'token-secrets': [] });
  state.set({ authorities: [] });
  const onSaved = vi.fn<() => void>();
  const second = state.saved().then(onSaved);
  writes[0]!.end();
  await first;
  await vi.waitFor(() => expect(writes).toHaveLength(2));
  expect(onSaved).not.toHaveBeenCalled();
  writes[1]!.end();
  await second;
  expect(writes.map(({ keys }) => keys)).toEqual([['variables'], ['variables', 'token-secrets', 'authorities']]);
});
