import { expect, it } from 'vitest';
import { isCharacter, pressInField, pressOf } from './keys.js';

const keyOf = (key: string, more: object = {}) => ({
  key,
  keyCode: 0,
  shiftKey: false,
  altKey: false,
  ctrlKey: false,
  metaKey: false,
  ...more,
});
const press = (key: string, more: object = {}) => pressOf(keyOf(key, more));

it('knows the keys of keyboards and remote controls, by name or by number', () => {
  expect(press('ArrowLeft')).toEqual({ type: 'go', to: 'left' });
  for (const key of ['Escape', 'Backspace', 'GoBack', 'XF86Back']) expect(press(key)).toEqual({ type: 'back' });
  for (const keyCode of [461, 10009]) expect(press('Unidentified', { keyCode })).toEqual({ type: 'back' });
  expect(press('Tab', { shiftKey: true })).toEqual({ type: 'tab', step: -1 });
});

it('lets most keys write in the search field', () => {
  const types = (text: string) =>
    ['Backspace', 'ArrowRight', 'ArrowDown', 'Escape', 'Home', '1', 'a'].map(
      (key) => pressInField(keyOf(key), text)?.type ?? 'writes',
    );
  expect(types('god')).toEqual(['writes', 'writes', 'go', 'back', 'writes', 'writes', 'writes']);
  expect(types('')).toEqual(['back', 'go', 'go', 'back', 'writes', 'writes', 'writes']);
  expect(['g', 'É', '1', ' ', 'F1'].map((key) => isCharacter(keyOf(key)))).toEqual([true, true, true, false, false]);
});

it('leaves the rest to the browser', () => {
  expect([press('1'), press('a'), press('0'), press('ArrowLeft', { altKey: true }), press('1', { ctrlKey: true })]).toEqual([
    null,
    null,
    null,
    null,
    null,
  ]);
});
