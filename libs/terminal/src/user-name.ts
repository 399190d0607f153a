import { userInfo } from 'node:os';

/** The user who runs this process, for display. In a container the uid may have no passwd entry. @param read throws in that case */
export function userName(read: () => { readonly username: string } = userInfo): string {
  try {
    return read().username;
  } catch {
    return `uid ${process.getuid?.()}`;
  }
}
