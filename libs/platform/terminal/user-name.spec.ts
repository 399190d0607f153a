import { userInfo } from 'node:os';
import { expect, it } from 'vitest';
import { userName } from './user-name.js';

it('names the user who runs this process, or the uid if it has no name', () => {
  expect(userName()).toBe(userInfo().username);
  const nameless = () => {
    throw new Error('ENOENT: no such file or directory, uv_os_get_passwd');
  };
  expect(userName(nameless)).toBe(`uid ${process.getuid!()}`);
});
