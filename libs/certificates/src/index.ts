export { certificateDirectory, makeCertificates, type CertificatesWanted, type MadeCertificate } from './certificate-files.js';
export { type CertifiedKey, certify, fingerprintOf, newAuthority, newCredential } from './authority.js';
