package conclave;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.util.Objects;

/** The name of a key, or a value. It may have any bytes. Only a {@link #viewOf view} can change. */
public final class Bytes {
  /** No bytes. As an end of a range, it means no bound. */
  public static final Bytes EMPTY = of(new byte[0]);

  private final ByteBuffer buffer;

  private Bytes(ByteBuffer buffer) {
    this.buffer = buffer;
  }

  /**
   * Returns the UTF-8 of a text.
   *
   * @throws InvalidArgumentException if the text has an unpaired surrogate
   */
  public static Bytes of(String text) {
    for (int i = 0; i < text.length(); ) {
      i += Character.charCount(Arguments.codePointAt(text, i));
    }
    return new Bytes(ByteBuffer.wrap(text.getBytes(UTF_8)));
  }

  /** Returns a copy of an array. */
  public static Bytes of(byte[] bytes) {
    return new Bytes(ByteBuffer.wrap(bytes.clone()));
  }

  /**
   * Returns a view of the bytes between the position and the limit of a buffer. Each call reads
   * them when it starts, and does not move the position. So you can fill the buffer again, and use
   * one view for all calls.
   */
  public static Bytes viewOf(ByteBuffer buffer) {
    return new Bytes(Objects.requireNonNull(buffer));
  }

  /** Returns the number of bytes. */
  public int length() {
    return buffer.remaining();
  }

  /** Returns a copy of the bytes. */
  public byte[] toByteArray() {
    byte[] copy = new byte[length()];
    buffer.get(buffer.position(), copy);
    return copy;
  }

  /** Returns the bytes as a read-only buffer, without copying them. */
  public ByteBuffer asByteBuffer() {
    return buffer.slice().asReadOnlyBuffer();
  }

  /** Returns the bytes as text. U+FFFD replaces those that are not UTF-8. */
  @Override
  public String toString() {
    return new String(toByteArray(), UTF_8);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Bytes && buffer.equals(((Bytes) other).buffer);
  }

  @Override
  public int hashCode() {
    return buffer.hashCode();
  }

  void copyTo(ByteBuffer target, int offset, int length) {
    target.put(offset, buffer, buffer.position(), length);
  }

  /** For a call that needs the bytes after it has started, when a view may have changed. */
  Bytes copy() {
    return new Bytes(ByteBuffer.wrap(toByteArray()));
  }
}
