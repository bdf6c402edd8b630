package paycore.outside;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.wechat.pay.java.core.Config;
import com.wechat.pay.java.core.RSAAutoCertificateConfig;
import com.wechat.pay.java.core.RSAPublicKeyConfig;
import com.wechat.pay.java.core.exception.ServiceException;
import com.wechat.pay.java.core.exception.ValidationException;
import com.wechat.pay.java.core.http.DefaultHttpClientBuilder;
import com.wechat.pay.java.core.http.HttpClient;
import com.wechat.pay.java.core.http.HttpMethod;
import com.wechat.pay.java.core.http.HttpRequest;
import com.wechat.pay.java.core.http.JsonRequestBody;
import com.wechat.pay.java.core.notification.NotificationConfig;
import com.wechat.pay.java.core.notification.NotificationParser;
import com.wechat.pay.java.core.notification.RequestParam;
import com.wechat.pay.java.service.payments.model.Transaction;
import com.wechat.pay.java.service.payments.nativepay.NativePayService;
import com.wechat.pay.java.service.payments.nativepay.model.Amount;
import com.wechat.pay.java.service.payments.nativepay.model.PrepayRequest;
import com.wechat.pay.java.service.payments.nativepay.model.QueryOrderByOutTradeNoRequest;
import com.wechat.pay.java.service.refund.RefundService;
import com.wechat.pay.java.service.refund.model.AmountReq;
import com.wechat.pay.java.service.refund.model.CreateRequest;
import com.wechat.pay.java.service.refund.model.QueryByOutRefundNoRequest;
import com.wechat.pay.java.service.refund.model.Refund;
import com.wechat.pay.java.service.refund.model.RefundNotification;
import com.wechat.pay.java.service.refund.model.Status;
import java.net.InetAddress;
import java.net.Proxy;
import java.net.UnknownHostException;
import java.util.List;
import okhttp3.HttpUrl;
import okhttp3.OkHttpClient;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import paycore.sdk.PaycoreClient;

/** A merchant that uses the unmodified {@code wechatpay-java} against the demo's listener. */
@EnabledIfEnvironmentVariable(named = "PAYCORE", matches = ".+")
class WeChatPayTest {
  private static Demo demo;

  @BeforeAll
  static void start() throws Exception {
    demo = new Demo("--wechatpay");
  }

  @AfterAll
  static void stop() throws Exception {
    demo.close();
  }

  private static String setting(String name) {
    return demo.printed("WECHATPAY_" + name + "='(.*)'");
  }

  /** The SDK has no setting for its address. This client sends every request to the listener, and resolves no other host. */
  private static DefaultHttpClientBuilder toListener() {
    HttpUrl listener = HttpUrl.get(setting("URL"));
    assertEquals("127.0.0.1", listener.host());
    OkHttpClient client = new OkHttpClient.Builder()
        .proxy(Proxy.NO_PROXY)
        .followRedirects(false)
        .readTimeout(Processes.PATIENCE)
        .dns(host -> {
          if (!host.equals(listener.host())) {
            throw new UnknownHostException(host + " is not the listener");
          }
          return List.of(InetAddress.getByName(host));
        })
        .addInterceptor(chain -> {
          HttpUrl url = chain.request().url().newBuilder().scheme("http").host(listener.host()).port(listener.port()).build();
          return chain.proceed(chain.request().newBuilder().url(url).build());
        })
        .build();
    return new DefaultHttpClientBuilder().okHttpClient(client);
  }

  @Test
  void aMerchantWithThePublicKeyTrades() throws Exception {
    trade("key", new RSAPublicKeyConfig.Builder()
        .merchantId(setting("MCHID"))
        .privateKeyFromPath(setting("PRIVATE_KEY"))
        .merchantSerialNumber(setting("SERIAL_NO"))
        .apiV3Key(setting("APIV3_KEY"))
        .publicKeyFromPath(setting("PUBLIC_KEY"))
        .publicKeyId(setting("PUBLIC_KEY_ID"))
        .build());
  }

  @Test
  void aMerchantThatDownloadsTheCertificateTrades() throws Exception {
    trade("certificate", new RSAAutoCertificateConfig.Builder()
        .merchantId(setting("MCHID"))
        .privateKeyFromPath(setting("PRIVATE_KEY"))
        .merchantSerialNumber(setting("SERIAL_NO"))
        .apiV3Key(setting("APIV3_KEY"))
        .httpClientBuilder(toListener())
        .build());
  }

  private static <C extends Config & NotificationConfig> void trade(String number, C config) throws Exception {
    HttpClient http = toListener().config(config).build();
    NativePayService payments = new NativePayService.Builder().httpClient(http).build();
    RefundService refunds = new RefundService.Builder().httpClient(http).build();
    NotificationParser parser = new NotificationParser(config);
    QueryOrderByOutTradeNoRequest query = new QueryOrderByOutTradeNoRequest();
    query.setMchid(setting("MCHID"));
    query.setOutTradeNo("tea-" + number);

    try (Receiver receiver = new Receiver(); PaycoreClient ledger = PaycoreClient.builder(demo.url()).build()) {
      long before = Accounts.balance(ledger, "acc_wx_payer");
      assertEquals("ORDER_NOT_EXIST", assertThrows(ServiceException.class, () -> payments.queryOrderByOutTradeNo(query)).getErrorCode());
      payments.prepay(order(query.getOutTradeNo(), receiver.url()));
      assertEquals(Transaction.TradeStateEnum.NOTPAY, payments.queryOrderByOutTradeNo(query).getTradeState());
      payAsCustomer(http, query.getOutTradeNo());

      Receiver.Delivery notification = receiver.next();
      Transaction paid = parser.parse(parameters(notification, ""), Transaction.class);
      assertEquals(List.of(Transaction.TradeStateEnum.SUCCESS, 8_800), List.of(paid.getTradeState(), paid.getAmount().getTotal()));
      assertEquals(paid.toString(), payments.queryOrderByOutTradeNo(query).toString());
      assertThrows(ValidationException.class, () -> parser.parse(parameters(notification, " "), Transaction.class));

      CreateRequest request = refund(query.getOutTradeNo(), receiver.url());
      Refund refund = refunds.create(request);
      assertEquals(refund.getRefundId(), refunds.create(request).getRefundId());
      QueryByOutRefundNoRequest find = new QueryByOutRefundNoRequest();
      find.setOutRefundNo(request.getOutRefundNo());
      assertEquals(Status.SUCCESS, refunds.queryByOutRefundNo(find).getStatus());
      // A notification can repeat.
      RefundNotification refunded;
      do {
        refunded = parser.parse(parameters(receiver.next(), ""), RefundNotification.class);
      } while (refunded.getRefundId() == null);
      assertEquals(List.of(refund.getRefundId(), Status.SUCCESS), List.of(refunded.getRefundId(), refunded.getRefundStatus()));
      demo.processes.until("the refund arrives", () -> Accounts.balance(ledger, "acc_wx_payer") == before - 7_800);
    }
  }

  private static PrepayRequest order(String number, String notifyUrl) {
    Amount amount = new Amount();
    amount.setTotal(8_800);
    PrepayRequest order = new PrepayRequest();
    order.setAppid(setting("APPID"));
    order.setMchid(setting("MCHID"));
    order.setDescription("龙井茶");
    order.setOutTradeNo(number);
    order.setNotifyUrl(notifyUrl);
    order.setAmount(amount);
    return order;
  }

  private static CreateRequest refund(String number, String notifyUrl) {
    AmountReq amount = new AmountReq();
    amount.setRefund(1_000L);
    amount.setTotal(8_800L);
    amount.setCurrency("CNY");
    CreateRequest refund = new CreateRequest();
    refund.setOutTradeNo(number);
    refund.setOutRefundNo("back-" + number);
    refund.setNotifyUrl(notifyUrl);
    refund.setAmount(amount);
    return refund;
  }

  private static void payAsCustomer(HttpClient http, String number) {
    http.execute(new HttpRequest.Builder()
        .httpMethod(HttpMethod.POST)
        .url(setting("URL") + "/sandbox/transactions/" + number + "/pay")
        .addHeader("Content-Type", "application/json")
        .body(new JsonRequestBody.Builder().body("{\"openid\": \"" + setting("OPENID") + "\"}").build())
        .build(), Transaction.class);
  }

  private static RequestParam parameters(Receiver.Delivery delivery, String appended) {
    return new RequestParam.Builder()
        .serialNumber(delivery.headers().getFirst("Wechatpay-Serial"))
        .nonce(delivery.headers().getFirst("Wechatpay-Nonce"))
        .timestamp(delivery.headers().getFirst("Wechatpay-Timestamp"))
        .signature(delivery.headers().getFirst("Wechatpay-Signature"))
        .signType(delivery.headers().getFirst("Wechatpay-Signature-Type"))
        .body(new String(delivery.body(), UTF_8) + appended)
        .build();
  }
}
