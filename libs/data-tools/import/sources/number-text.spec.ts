import { expect, it } from 'vitest';
import { numberOf } from './number-text.js';

it.each([
  ['12', 12],
  ['-3', -3],
  ['12.5', 12.5],
  ['12,5', 12.5],
  ['0.125', 0.125],
  ['1234.567', 1234.567],
  ['1,234.5', 1234.5],
  ['1.234,5', 1234.5],
  ['1.234.567', 1_234_567],
  ['1 234,5', 1234.5],
  ["1'234", 1234],
  ['1\u00a0234', 1234],
  ['1.2E+3', 1200],
  ['１２', 12],
  ['1.234', 'ambiguous'],
  ['1,234', 'ambiguous'],
  ['1,2,3', null],
  ['12 %', null],
  ['x', null],
  ['', null],
])('the number "%s" is %s', (text, expected) => expect(numberOf(text)).toBe(expected));

it('the user says what the sign in 1.234 is', () => {
  expect([
    numberOf('1.234', 'point'),
    numberOf('1.234', 'comma'),
    numberOf('1,234', 'comma'),
    numberOf('1,234', 'point'),
  ]).toEqual([1.234, 1234, 1.234, 1234]);
});
