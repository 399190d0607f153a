/** Input for the test of the mutant runner. */
import { expect, it } from 'vitest';

it('times out', { timeout: 1 }, () => expect(new Promise(() => {})).resolves.toBeDefined());
it('fails', () => expect(true).toBe(false));
