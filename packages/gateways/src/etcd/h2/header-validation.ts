/**
 * Validates the headers and trailers of a request. Each function returns `ErrorCode.none`, or the error code
 * with which to reset the stream (RFC 9113, section 8.1.1).
 */
import { bodyLengthOf, isRequest, isTrailers } from './fields.ts';
import type { HeaderList } from './header-list.ts';
import type { HpackDecoder } from './hpack-decoder.ts';
import { ErrorCode } from './protocol.ts';
import type { Http2Stream } from './stream.ts';

/** The decoder's findings about the last header block. */
type Decoded = Pick<HpackDecoder, 'form' | 'tooLarge'>;

export function faultOfRequest(stream: Http2Stream, headers: HeaderList, ended: boolean, decoded: Decoded): number {
  const { form, tooLarge } = decoded;
  if (tooLarge) return ErrorCode.enhanceYourCalm;
  return isRequest(form, headers) ? expectBodyLength(stream, bodyLengthOf(form, headers), ended) : ErrorCode.protocol;
}

export function faultOfTrailers(stream: Http2Stream, ended: boolean, { form, tooLarge }: Decoded): number {
  if (tooLarge) return ErrorCode.enhanceYourCalm;
  return ended && isTrailers(form) && stream.bodyLeft <= 0 ? ErrorCode.none : ErrorCode.protocol;
}

/** Records the declared `content-length`. It must not be positive if the headers have already ended the stream. */
function expectBodyLength(stream: Http2Stream, length: number | undefined, ended: boolean): number {
  if (length === undefined || (ended && length > 0)) return ErrorCode.protocol;
  stream.bodyLeft = length;
  return ErrorCode.none;
}
