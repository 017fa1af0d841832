package conclave;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * A direct buffer with slots and texts, as src/main/c/frames.h describes. Whoever gives its address
 * to C reads a slot afterwards, so the buffer stays reachable meanwhile.
 */
class Frame {
  private static final int FIRST_BYTES = 16 << 10;
  private static final int KEPT_BYTES = 8 << 20;
  private static final int MAX_BYTES = 1 << 30;
  private static final int CHARACTER_BYTES = 4;
  private static final byte[] ZEROS =
      new byte[Math.max(Abi.CALL_SLOTS, Abi.OPEN_SLOTS) * Long.BYTES];

  /** No argument may be this long. Longer ones are cut, and the agent still refuses them. */
  private static final int TOO_LONG = Abi.LARGE_MAX + 1;

  private ByteBuffer buffer;
  private long address;
  private int used;

  Frame() {
    allocate(FIRST_BYTES);
  }

  /** Reads a frame that C owns. */
  Frame(ByteBuffer filled) {
    buffer = filled.order(ByteOrder.nativeOrder());
  }

  private void allocate(int capacity) {
    buffer = ByteBuffer.allocateDirect(capacity).order(ByteOrder.nativeOrder());
    address = Agent.addressOf(buffer);
  }

  final long address() {
    return address;
  }

  final int capacity() {
    return buffer.capacity();
  }

  /** Makes room for so many bytes in all, and keeps the content. */
  final void reserve(long bytes) {
    if (bytes <= buffer.capacity()) {
      return;
    }
    if (bytes > MAX_BYTES) {
      throw new InvalidArgumentException("A call has at most 1 GiB: divide it into smaller ones.");
    }
    ByteBuffer old = buffer;
    allocate(Integer.highestOneBit((int) bytes - 1) << 1);
    buffer.put(0, old, 0, used);
  }

  /** Begins again. The first slots are zero, and the caller sets all of the further ones. */
  final void clear(int slots, long furtherSlots) {
    used = 0;
    if (buffer.capacity() > KEPT_BYTES) {
      allocate(FIRST_BYTES);
    }
    long bytes = (slots + furtherSlots) * Long.BYTES;
    reserve(bytes);
    buffer.put(0, ZEROS, 0, slots * Long.BYTES);
    used = (int) bytes;
  }

  final long get(int slot) {
    return buffer.getLong(slot * Long.BYTES);
  }

  final void set(int slot, long value) {
    buffer.putLong(slot * Long.BYTES, value);
  }

  /** Appends the bytes, and returns their span. */
  final long add(Bytes bytes) {
    int length = Math.min(bytes.length(), TOO_LONG);
    reserve((long) used + length);
    bytes.copyTo(buffer, used, length);
    return span(used + length);
  }

  /** Appends the text as UTF-8, and returns its span. The JDK's encoders would make garbage. */
  final long add(CharSequence text) {
    int length = Math.min(text.length(), TOO_LONG);
    reserve(used + (long) length * CHARACTER_BYTES);
    ByteBuffer target = buffer; // the JIT would read the field again after each write
    int at = used;
    for (int i = 0; i < length; i++) {
      char plain = text.charAt(i);
      if (plain < 0x80) {
        target.put(at++, (byte) plain);
      } else {
        int character = Arguments.codePointAt(text, i);
        at = putCharacter(at, character);
        i += Character.charCount(character) - 1;
      }
    }
    return span(at);
  }

  /** A character of two to four bytes (RFC 3629, section 3). Returns the next offset. */
  private int putCharacter(int at, int character) {
    int following = character < 0x800 ? 1 : character < 0x10000 ? 2 : 3;
    buffer.put(at, (byte) (0xff80 >> following | character >> 6 * following));
    for (int i = 1; i <= following; i++) {
      buffer.put(at + i, (byte) (0x80 | character >> 6 * (following - i) & 0x3f));
    }
    return at + 1 + following;
  }

  private long span(int end) {
    long span = (long) used << Abi.SPAN_SHIFT | end - used;
    used = end;
    return span;
  }

  static int lengthOf(long span) {
    return (int) span;
  }

  final Bytes bytesAt(long span) {
    ByteBuffer copy = ByteBuffer.allocate(lengthOf(span));
    copyTo(copy, span);
    return Bytes.viewOf(copy.flip());
  }

  /** Appends the bytes of a span at the position of the target, which must have room. */
  final void copyTo(ByteBuffer target, long span) {
    int position = target.position();
    target.put(position, buffer, (int) (span >>> Abi.SPAN_SHIFT), lengthOf(span));
    target.position(position + lengthOf(span));
  }
}
