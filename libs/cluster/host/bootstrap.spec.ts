import { describe, expect, it } from 'vitest';
import { bootstrapWait, initialMembers } from './bootstrap.js';

/** c1 is the host of `init`. */
const started = (name: string) => ({
  name,
  zone: name[0]!,
  address: { host: name, port: 1 },
  ...(name !== 'c1' && { join: { by: 'c1' } }),
});
const unstarted = (name: string) => ({ ...started(name), address: null });

describe('the initial members', () => {
  it('need three zones', () => {
    expect(initialMembers(['a1', 'a2', 'c1'].map(started))).toBeNull();
  });

  it('are the first host, and one node of each of two other zones', () => {
    const members = initialMembers(['a1', 'a2', 'b1', 'c0', 'c1', 'd1'].map(started));
    expect(members?.map(({ node }) => node)).toEqual(['c1', 'a1', 'b1']);
  });

  it('are awaited with the step that is missing', () => {
    expect(bootstrapWait([started('c1'), started('c2')])).toMatch(/^waiting for 2 more zones: c has joined; run triptych invite/);
    expect(bootstrapWait([started('a1'), unstarted('b1'), started('c1')])).toBe(
      'waiting for 1 more zone: a and c have joined; run triptych serve on b1',
    );
    expect(bootstrapWait(['a1', 'b1', 'c1'].map(started))).toMatch(/^waiting for c1, where triptych init ran/);
  });
});
