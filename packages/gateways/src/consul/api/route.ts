import type { ApiResponse, Call } from '../exchange.ts';

export type Handler = (call: Call) => ApiResponse | Promise<ApiResponse>;

/** Handlers by path below `/v1/`, and by method. A path that ends in `/` is followed by a name. */
export type Routes = Readonly<Record<string, Readonly<Partial<Record<'GET' | 'PUT' | 'DELETE', Handler>>>>>;
