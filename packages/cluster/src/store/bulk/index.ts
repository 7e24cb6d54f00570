export { deleteMany, getMany, scan, setMany } from './many-keys.ts';
