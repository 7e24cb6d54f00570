export { freePorts, isFree } from '../bench/core/free-ports.ts';
