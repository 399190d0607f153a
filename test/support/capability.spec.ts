import { describe, expect, it } from 'vitest';
import { lacks } from './capability.js';

describe('a test with requirements for the machine', () => {
  const said: string[] = [];
  const say = (line: string) => void said.push(line);

  it('runs if they are met', () => {
    expect(lacks('loop', null, 'loop', say)).toBe(false);
    expect(said).toEqual([]);
  });

  it('is skipped with a message if not', () => {
    expect(lacks('loop', 'not root', 'chromium', say)).toBe(true);
    expect(said).toEqual(['skipped: loop is missing: not root']);
  });

  it('fails if TRIPTYCH_REQUIRE is `all`', () => {
    expect(() => lacks('loop', 'not root', 'all')).toThrow('loop is missing');
  });

  it('fails if TRIPTYCH_REQUIRE names the missing one', () => {
    expect(() => lacks('loop', 'not root', 'chromium, loop', say)).toThrow(
      'loop is missing: not root, but TRIPTYCH_REQUIRE names it',
    );
  });
});
