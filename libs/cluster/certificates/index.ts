export { certificateDirectory, makeCertificates, type CertificatesWanted, type MadeCertificate } from './certificate-files.js';
export {
  authorityNameOf,
  type CertifiedKey,
  certify,
  fingerprintOf,
  newAuthority,
  newCredential,
  newManagedAuthority,
} from './authority.js';
export { readAuthorities, writeAuthorities } from './authority-files.js';
