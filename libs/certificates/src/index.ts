export { certificateDirectory, makeCertificates, type CertificatesWanted, type MadeCertificate } from './certificate-files.js';
